"""Loprinzi and others, J Clin Oncol 12 (1994): survival with advanced lung cancer."""

import hosted

patients = hosted.read_frame("records")
hosted.table_one("1-baseline", patients, ["age", "calories"], by="sex", median=["calories"])
hosted.model_table("2-model", patients, "died", ["age", "sex"], "cox", time="days")
hosted.survival_curves("3-curves", patients, "days", "died", by="sex")
