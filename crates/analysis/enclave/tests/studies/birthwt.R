# Hosmer and Lemeshow, Applied Logistic Regression (1989): risk factors for a low birth weight.
source("hosted.R", encoding = "UTF-8")
all <- read_table("records")
all$smoking <- factor(all$smoker, 0:1, c("no", "yes"))

table_one("1-baseline", all, c("age", "mother_lb", "smoking"), by = "low")
model_table("2-model", all, "low", c("mother_lb", "race_code", "smoking"), "logistic")
