library(survival)

# All tables of the study, one below the other.
d <- do.call(rbind, lapply(list.files("data", recursive = TRUE), function(file) {
  cbind(read.csv(file.path("data", file), na.strings = c("", "NA"), strip.white = TRUE), file)
}))
dir.create("output", showWarnings = FALSE)

save_table <- function(name, table) {
  write.csv(signif(table, 6), file.path("output", paste0(name, ".csv")))
}

# Hazard ratios or odds ratios, with their 95 % intervals.
ratios <- function(estimate, variance) {
  margin <- qnorm(0.975) * sqrt(diag(as.matrix(variance)))
  exp(cbind(ratio = estimate, low = estimate - margin, high = estimate + margin))
}

save_model <- function(name, model) save_table(name, ratios(coef(model), vcov(model)))

save_five_years <- function(curves) {
  at <- summary(curves, times = 1826)
  save_table("five_years", data.frame(survival = at$surv, se = at$std.err, row.names = at$strata))
}
