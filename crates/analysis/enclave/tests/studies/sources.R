# Writes six public data sets as a hospital would export them, into a folder for each. Numbers and
# codes have leading zeros, extreme results have qualifiers, and a few codes are rare.
library(survival)

export <- function(study, table, patient = seq_len(nrow(table))) {
  table <- cbind(mrn = sprintf("%08d", 4200 + 7 * as.integer(patient)), table)
  dir.create(file.path(study, "in"), recursive = TRUE)
  write.csv(table, file.path(study, "in", "records.csv"), row.names = FALSE)
}

# The three highest results lie above the analyser's range.
qualified <- function(values) {
  ifelse(rank(-values, ties.method = "first") <= 3, paste0(">", values), values)
}

export("pbc", with(pbc[1:312, ], data.frame(
  arm = c("penicillamine", "placebo")[trt], age, sex, edema, bilirubin = qualified(bili), albumin,
  prothrombin = protime, stage = sprintf("%02d", stage), days = time,
  outcome = c("alive", "transplant", "dead")[status + 1]
)))
export("birthwt", with(MASS::birthwt, data.frame(
  low, age, mother_lb = qualified(lwt), race_code = sprintf("%02d", race), smoker = smoke,
  premature_labours = ptl, grams = bwt
)))
export("epil", with(MASS::epil, data.frame(
  arm = trt, period = sprintf("%02d", period), seizures = qualified(y), baseline = base, age
)), MASS::epil$subject)
export("lung", with(lung, data.frame(
  centre = ifelse(is.na(inst), NA, sprintf("%03d", inst)), age, sex = c("M", "F")[sex],
  ecog = ph.ecog, calories = qualified(meal.cal), days = time, died = status - 1
)))
export("pima", with(rbind(MASS::Pima.tr, MASS::Pima.te), data.frame(
  pregnancies = npreg, glucose = qualified(glu), bmi, pedigree = ped, age,
  diagnosis_code = ifelse(type == "Yes", ifelse(bmi > 55, "250.02", "250.00"), "079.9")
)))
export("mgus", with(mgus2, data.frame(
  age, sex, haemoglobin = hgb, creatinine = qualified(creat), m_spike = mspike,
  registry_code = sprintf("%02d", pmin(dxyr - 1959, 9)), months = futime, died = death
)))
