# Diabetes in 130 hospitals: early readmission by HbA1c, with likelihood-ratio tests.
source("common.R")
d <- na.omit(subset(d, gender %in% c("Female", "Male"), -phone))
model <- glm(
  readmitted == "<30" ~ A1Cresult + race + age + time_in_hospital + number_inpatient, binomial, d
)
save_model("odds", model)
save_table("tests", as.matrix(drop1(model, c("A1Cresult", "race"), test = "LRT")))
