/* The checks of an examination, in their order. Each adds its findings. */
#pragma once
#include "cli/doctor/doctor.h"
#include "status/findings.h"

/* Loads `config` and `tls`. False if C_Initialize would fail. */
bool doctor_check_settings(struct doctor *doctor, const char *conf);
/* Members, majority, clocks and versions, from the exams alone. */
void doctor_check_cluster(struct doctor *doctor);
void doctor_check_slot(struct doctor *doctor, const struct secret *pin);
