/* Sets SLURM_TASK_PID just before a job's program starts. Uses no C library, for mosd-guard and a child of vfork. */
#ifndef MOSEY_TASK_PID_H
#define MOSEY_TASK_PID_H

/* The value is as long as the largest PID. SlurmVariables.java sets it too. */
#define TASK_PID_PLACEHOLDER "SLURM_TASK_PID=unknown"

static inline void fill_in_task_pid(char **environment, long pid) {
  for (; *environment; environment++) {
    const char *expected = TASK_PID_PLACEHOLDER;
    char *end = *environment;
    while (*expected && *end == *expected) end++, expected++;
    if (*expected || *end) continue;
    end = *environment + sizeof "SLURM_TASK_PID";
    for (long rest = pid; rest; rest /= 10) end++;
    *end = 0;
    for (long rest = pid; rest; rest /= 10) *--end = (char)('0' + rest % 10);
  }
}

#endif
