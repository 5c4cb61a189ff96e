# Adjuvant therapy of colon cancer: death by arm, and survival at five years.
source("common.R")
d <- subset(d, etype == 2)
d$rx <- relevel(factor(d$rx), "Obs")
save_model("cox", coxph(Surv(time, status) ~ rx + sex + age + obstruct + nodes + extent, d))
save_five_years(survfit(Surv(time, status) ~ rx, d))
