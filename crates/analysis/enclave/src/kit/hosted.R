# Reads a hosted study's tables, and asks the host for tables that it checks.
# README.txt explains it. The host supplies this file, so do not submit it.
# 读取托管研究的数据表，并请托管方生成经其核查的统计表。用法见 README.txt。本文件由托管方提供，无需提交。

.read_text <- function(path) {
  read.csv(path, colClasses = "character", na.strings = "", check.names = FALSE, encoding = "UTF-8")
}

.columns <- .read_text("columns.csv")

# R takes no offset for a zone, but the same in POSIX's notation, whose sign is the opposite.
.zone <- function(name) {
  if (is.na(name)) {
    return("UTC")
  }
  if (!grepl("^[+-]", name)) {
    return(name)
  }
  paste0("LOC", chartr("+-", "-+", name))
}

.convert <- function(text, format, zone) {
  switch(format,
    number = as.numeric(text),
    date = as.Date(text, "%Y-%m-%d"),
    time = as.POSIXct(text, "UTC", format = "%Y-%m-%dT%H:%M:%OS"),
    instant = {
      times <- as.POSIXct(sub(":(..)$", "\\1", text), "UTC", format = "%Y-%m-%dT%H:%M:%OS%z")
      attr(times, "tzone") <- .zone(zone)
      times
    },
    text
  )
}

read_table <- function(name) {
  columns <- .columns[.columns$file == paste0(name, ".csv"), ]
  if (nrow(columns) == 0) stop("columns.csv has no table ", name)
  table <- .read_text(file.path("data", columns$file[1]))
  table[] <- Map(.convert, table, columns$format, columns$time_zone)
  table
}

read_tables <- function() {
  sapply(sub("[.]csv$", "", unique(.columns$file)), read_table, simplify = FALSE)
}

table_one <- function(name, data, variables, by = NULL, median = NULL, patient = NULL) {
  roles <- ifelse(variables %in% median, "median", .number_or_category(data, variables))
  .hand_over(name, "table-one", data, c(by, variables), c(rep("group", length(by)), roles), patient)
}

cross_table <- function(name, data, by, patient = NULL) {
  summary_table(name, data, NULL, by, patient)
}

summary_table <- function(name, data, variables, by = NULL, patient = NULL) {
  roles <- rep(c("group", "median"), c(length(by), length(variables)))
  .hand_over(name, "table", data, c(by, variables), roles, patient)
}

survival_curves <- function(name, data, time, event, by = NULL, patient = NULL) {
  roles <- c("time", "outcome", rep("group", length(by)))
  .hand_over(name, "survival", data, c(time, event, by), roles, patient)
}

model_table <- function(name, data, outcome, predictors, family = "linear", time = NULL,
                        exposure = NULL, weights = NULL, cluster = NULL, patient = NULL) {
  family <- match.arg(family, c("linear", "logistic", "poisson", "cox"))
  others <- c(time = time, exposure = exposure, weight = weights, cluster = cluster)
  others <- c(outcome = outcome, others)
  roles <- c(names(others), .number_or_category(data, predictors))
  .hand_over(name, family, data, c(others, predictors), roles, patient)
}

flow_chart <- function(name, steps, patient = NULL) {
  ids <- lapply(steps, function(data) unique(data[[.patient(data, patient)]]))
  rows <- data.frame(patient = unlist(ids), step = rep(seq_along(ids), lengths(ids)))
  .hand_over(name, c("flow", names(steps)), rows, "step", "step", "patient")
}

.select <- function(data, variables) {
  absent <- setdiff(variables, names(data))
  if (length(absent) > 0) stop("the data have no variable ", toString(absent), call. = FALSE)
  as.list(as.data.frame(data)[variables])
}

.number_or_category <- function(data, variables) {
  ifelse(vapply(.select(data, variables), is.numeric, NA), "number", "category")
}

.patient <- function(data, patient) {
  found <- c(patient, intersect(.columns$column[.columns$is_patient == "true"], names(data)))
  if (length(found) == 0) stop("the data have no column of patients; name it with `patient`")
  found[1]
}

.cells <- function(values, role, name = NULL) {
  if (inherits(values, c("Date", "POSIXt"))) {
    stop(name, " is a date; derive a number or a category from it", call. = FALSE)
  }
  if (!role %in% c("patient", "group", "category", "cluster")) {
    if (!is.numeric(values) && !is.logical(values)) stop(name, " must be a number", call. = FALSE)
    return(ifelse(is.na(values), "", sprintf("%.17g", as.numeric(values))))
  }
  text <- if (is.numeric(values)) sprintf("%.15g", values) else enc2utf8(as.character(values))
  ifelse(is.na(values), "", paste0('"', gsub('"', '""', text, fixed = TRUE), '"'))
}

# Writes the rows from which the host makes output/NAME.csv.
.hand_over <- function(name, kind, data, variables, roles, patient) {
  variables <- c(.patient(data, patient), variables)
  roles <- c("patient", roles)
  columns <- .select(data, variables)
  if (nrow(data) == 0) message(name, " has no rows")
  references <- vapply(columns, function(values) c(levels(values), "")[1], "")
  head <- list(c("medveil-rows/1", kind), roles, variables, references)
  head <- vapply(head, function(cells) paste(.cells(cells, "category"), collapse = ","), "")
  rows <- do.call(paste, c(unname(Map(.cells, columns, roles, variables)), sep = ","))
  dir.create("output", showWarnings = FALSE)
  writeLines(c(head, rows), file.path("output", paste0(name, ".rows")), useBytes = TRUE)
}
