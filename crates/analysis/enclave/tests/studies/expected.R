# Compares the released results of the six studies with R's on the public data sets themselves.
library(survival)

released <- function(study, name) {
  read.csv(file.path(study, "results", "output", paste0(name, ".csv")), check.names = FALSE)
}

# A figure may be rounded to three digits.
same <- function(found, expected, tolerance = 5e-3) {
  stopifnot(length(found) == length(expected), length(found) > 0)
  stopifnot(abs(found - expected) <= tolerance * abs(expected))
  length(found)
}

baseline <- function(study, variable, values, groups) {
  table <- released(study, "1-baseline")
  sizes <- table[table$variable == "(patients)" & table$group != "(all)", ]
  means <- table[table$variable == variable & table$level %in% c("", NA) & table$group != "(all)", ]
  same(sizes$patients, table(groups), 0) +
    same(means$mean, tapply(values, groups, mean, na.rm = TRUE)) +
    same(means$sd, tapply(values, groups, sd, na.rm = TRUE))
}

model <- function(study, fit, tolerance = 1e-4) {
  table <- released(study, "2-model")
  terms <- coef(summary(fit))
  errors <- terms[, if (inherits(fit, "coxph")) 3 else 2]
  same(sort(table$coefficient), sort(terms[, 1]), tolerance) +
    same(sort(table$`standard error`), sort(errors), tolerance)
}

curves <- function(study, time, event, groups) {
  table <- released(study, "3-curves")
  sum(sapply(split(table, table$group), function(own) {
    chosen <- groups == own$group[1]
    same(own$survival, summary(survfit(Surv(time[chosen], event[chosen]) ~ 1), own$time)$surv, 1e-6)
  }))
}

equal <- list(
  pbc = function() {
    mayo <- Surv(time, status == 2) ~ age + edema + log(bili) + log(albumin) + log(protime)
    with(pbc[1:312, ], baseline("pbc", "bilirubin", bili, trt) +
      model("pbc", coxph(mayo, pbc[1:312, ])) +
      curves("pbc", time, status == 2, c("penicillamine", "placebo")[trt]))
  },
  birthwt = function() {
    with(MASS::birthwt, baseline("birthwt", "mother_lb", lwt, low) +
      model("birthwt", glm(low ~ lwt + factor(race) + smoke, binomial)))
  },
  epil = function() {
    fit <- lme4::glmer(y ~ trt + log(base / 4) + log(age) + (1 | subject), MASS::epil, poisson)
    with(MASS::epil[MASS::epil$period == 1, ], baseline("epil", "age", age, trt)) +
      same(released("epil", "2-mixed")$ratio, exp(lme4::fixef(fit)[-1]))
  },
  lung = function() {
    with(lung, baseline("lung", "calories", meal.cal, -sex) +
      model("lung", coxph(Surv(time, status) ~ age + I(sex == 1))) +
      curves("lung", time, status == 2, c("M", "F")[sex]))
  },
  pima = function() {
    with(rbind(MASS::Pima.tr, MASS::Pima.te), baseline("pima", "glucose", glu, type) +
      model("pima", glm(type ~ npreg + glu + bmi + ped + age, binomial)))
  },
  mgus = function() {
    measured <- mgus2[complete.cases(mgus2[c("hgb", "creat", "mspike")]), ]
    same(released("mgus", "4-flow")$patients, c(nrow(mgus2), nrow(measured)), 0) +
      with(measured, baseline("mgus", "creatinine", creat, sex) +
        model("mgus", coxph(Surv(futime, death) ~ age + sex + hgb + creat + mspike)) +
        curves("mgus", futime, death, sex))
  }
)
for (study in names(equal)) cat(study, "equals the source in", equal[[study]](), "figures\n")
