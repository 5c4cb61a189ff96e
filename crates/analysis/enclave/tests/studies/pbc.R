# Dickson and others, Hepatology 10 (1989): the Mayo model of primary biliary cirrhosis.
source("hosted.R", encoding = "UTF-8")
all <- read_table("records")
all$died <- all$outcome == "dead"
all$log_bilirubin <- log(all$bilirubin)
all$log_albumin <- log(all$albumin)
all$log_prothrombin <- log(all$prothrombin)

traits <- c("age", "sex", "bilirubin", "albumin")
table_one("1-baseline", all, traits, by = "arm", median = "bilirubin")
predictors <- c("age", "edema", "log_bilirubin", "log_albumin", "log_prothrombin")
model_table("2-model", all, "died", predictors, "cox", time = "days")
survival_curves("3-curves", all, "days", "died", by = "arm")
