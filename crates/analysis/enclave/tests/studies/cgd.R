# Interferon in chronic granulomatous disease: the Andersen-Gill model of recurrent infections.
source("common.R")
save_model("cox", coxph(Surv(tstart, tstop, status) ~ treat, d, cluster = patient_id))
