# Makes series.csv: series of counts, and what R's package `surveillance` says about them.
#
#   Rscript make.R > series.csv
#
# The series are drawn here from a seed. No data of the package are used.

suppressMessages(library(surveillance))
set.seed(20261224)

daily <- function(mean, size, days = 120) {
  counts <- rnbinom(days, mu = mean * (1 + 0.3 * ((1:days) %% 7 < 5)), size = size)
  counts[90:94] <- counts[90:94] + round(mean * c(1, 2, 3, 2, 1))
  counts
}
weekly <- function(mean, size, trend = 0, season = 0.5, weeks = 8 * 52) {
  time <- 1:weeks
  mu <- mean * exp(trend * time / 52 + season * cos(2 * pi * time / 52))
  counts <- if (is.finite(size)) rnbinom(weeks, mu = mu, size = size) else rpois(weeks, mu)
  for (begin in c(110, 300, 385)) {
    at <- begin:(begin + 4)
    counts[at] <- counts[at] + round(3 * sqrt(mean) * c(1, 2, 3, 2, 1))
  }
  counts
}
series <- list(
  daily_busy = daily(20, 10), daily_quiet = daily(1.5, 3), daily_rare = daily(0.2, 1),
  weekly_busy = weekly(40, 20, trend = 0.1), weekly_falling = weekly(25, Inf, trend = -0.25),
  weekly_quiet = weekly(3, 4), weekly_rare = weekly(0.3, 1, season = 1)
)

put <- function(range, values, length) {
  all <- rep(NA_real_, length)
  all[range] <- values
  all
}
ears <- function(counts, method, least) {
  found <- earsC(sts(counts, frequency = 365),
                 control = list(method = method, minSigma = least, baseline = 7))
  first <- switch(method, C1 = 8, C2 = 10, C3 = 12)
  put(first:length(counts), upperbound(found)[, 1], length(counts))
}
farrington96 <- function(counts) {
  range <- (5 * 52 + 4):length(counts)
  found <- suppressWarnings(farrington(sts(counts, frequency = 52), control = list(
    range = range, b = 5, w = 3, reweight = TRUE, alpha = 0.05, trend = TRUE, limit54 = c(5, 4),
    powertrans = "2/3")))
  put(range, upperbound(found)[, 1], length(counts))
}
noufaily <- function(counts) {
  range <- (5 * 52 + 4):length(counts)
  found <- suppressWarnings(farringtonFlexible(sts(counts, frequency = 52), control = list(
    range = range, b = 5, w = 3, noPeriods = 10, pastWeeksNotIncluded = 26, reweight = TRUE,
    weightsThreshold = 2.58, alpha = 0.01, trend = TRUE, pThresholdTrend = 0.05,
    limit54 = c(5, 4), thresholdMethod = "nbPlugin", glmWarnings = FALSE)))
  list(upper = put(range, upperbound(found)[, 1], length(counts)),
       expected = put(range, found@control$expected, length(counts)))
}

text <- function(x) ifelse(is.na(x), "", format(x, digits = 17, trim = TRUE))
cat("series,count,c1,c2,c3,farrington,noufaily_expected,noufaily\n")
for (name in names(series)) {
  counts <- series[[name]]
  none <- rep(NA_real_, length(counts))
  if (startsWith(name, "daily")) {
    # Without any spread in the baseline, C3 is not defined: a least deviation makes it so.
    least <- if (name == "daily_busy") 0 else 0.5
    columns <- list(ears(counts, "C1", least), ears(counts, "C2", least), ears(counts, "C3", least),
                    none, none, none)
  } else {
    flexible <- noufaily(counts)
    columns <- list(none, none, none, farrington96(counts), flexible$expected, flexible$upper)
  }
  cat(paste(name, counts, do.call(paste, c(lapply(columns, text), sep = ",")), sep = ","), sep = "\n")
}
