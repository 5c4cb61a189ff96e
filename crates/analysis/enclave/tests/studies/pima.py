"""Smith and others, Proc Symp Comput Appl Med Care (1988): the onset of diabetes."""

import hosted

women = [row for row in hosted.read_table("records") if row["diagnosis_code"]]
for row in women:
    row["diabetes"] = row["diagnosis_code"].startswith("250")

measures = ["pregnancies", "glucose", "bmi", "pedigree", "age"]
hosted.table_one("1-baseline", women, measures, by="diabetes")
hosted.model_table("2-model", women, "diabetes", measures, "logistic")
