# Respiratory trial: repeated visits, with errors clustered by patient.
source("common.R")
d <- na.omit(subset(d, month > 0, -phone))
model <- glm(status == "good" ~ treatment + factor(centre) + sex + age, binomial, d)
scores <- rowsum(model.matrix(model) * residuals(model, "response"), d$patient_id)
save_table("odds", ratios(coef(model), vcov(model) %*% crossprod(scores) %*% vcov(model)))
