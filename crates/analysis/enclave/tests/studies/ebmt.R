# EBMT registry, pooled from three hospitals: causes of death as competing risks.
source("common.R")
d <- na.omit(subset(d, select = -phone))
save_table("incidence", cmprsk::timepoints(cmprsk::cuminc(d$time, d$status), c(12, 60))$est)
save_model("relapse", coxph(
  Surv(time, status == 1) ~ dissub + match + tcd + year + age + strata(file), d
))
