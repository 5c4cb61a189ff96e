# Thall and Vail, Biometrics 46 (1990): seizures under progabide, in a mixed model.
source("hosted.R", encoding = "UTF-8")
all <- na.omit(read_table("records")[c("mrn", "arm", "seizures", "baseline", "age")])
all$log_baseline <- log(all$baseline / 4)
all$log_age <- log(all$age)

table_one("1-baseline", all[!duplicated(all$mrn), ], c("age", "baseline"), by = "arm")
fit <- lme4::glmer(seizures ~ arm + log_baseline + log_age + (1 | mrn), all, family = poisson)
terms <- coef(summary(fit))[-1, ]
ratio <- function(errors) signif(exp(terms[, 1] + errors * terms[, 2]), 3)
mixed <- data.frame(
  term = rownames(terms), ratio = ratio(0), lower = ratio(-1.96), upper = ratio(1.96)
)
write.csv(mixed, "output/2-mixed.csv", row.names = FALSE)
