# Indomethacin after ERCP: pancreatitis overall, and at each site with at least 50 patients.
source("common.R")
save_model("odds", glm(outcome == "1_yes" ~ rx + risk + age + gender, binomial, d))
sites <- Filter(function(site) nrow(site) >= 50, split(d, d$site))
save_table("sites", t(sapply(sites, function(site) {
  model <- glm(outcome == "1_yes" ~ rx, binomial, site)
  ratios(coef(model), vcov(model))[2, ]
})))
