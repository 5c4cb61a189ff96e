"""Kyle and others, N Engl J Med 346 (2002): survival with a monoclonal gammopathy."""

import hosted

everybody = hosted.read_frame("records")
measured = everybody.dropna(subset=["haemoglobin", "creatinine", "m_spike"])
predictors = ["age", "sex", "haemoglobin", "creatinine", "m_spike"]

hosted.table_one("1-baseline", measured, ["age", "haemoglobin", "creatinine"], by="sex")
hosted.model_table("2-model", measured, "died", predictors, "cox", time="months")
hosted.survival_curves("3-curves", measured, "months", "died", by="sex")
hosted.flow_chart("4-flow", {"Diagnosed": everybody, "All results known": measured})
