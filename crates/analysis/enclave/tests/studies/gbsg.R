# German Breast Cancer Study Group: recurrence-free survival by hormone therapy.
source("common.R")
save_model("cox", coxph(
  Surv(rfstime, status) ~ hormon + age + meno + size + factor(grade) + nodes + pgr, d
))
save_five_years(survfit(Surv(rfstime, status) ~ hormon, d))
