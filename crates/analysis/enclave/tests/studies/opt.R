# Periodontal therapy: preterm birth with fetal loss as a competing risk, and pocket depth.
source("common.R")
depth <- nlme::lme(V5.PD.avg ~ Group + BL.PD.avg, d, ~ 1 | Clinic, na.action = na.omit)
save_table("depth", summary(depth)$tTable[, 1:2])

# The dummy tables show only live births, so the other outcomes are taken from the data.
d <- na.omit(d[c("Group", "Birth.outcome", "GA.at.outcome")])
is_censored <- d$GA.at.outcome >= 259 | grepl("lost", d$Birth.outcome, ignore.case = TRUE)
cause <- ifelse(is_censored, "none", d$Birth.outcome)
curves <- cmprsk::cuminc(pmin(d$GA.at.outcome, 259), cause, d$Group, cencode = "none")
save_table("incidence", cmprsk::timepoints(curves, 258)$est)
save_table("gray", curves$Tests)
