/*
 * A restored job gets the security label of its new host, like a job that starts there, and no Landlock rules. This file
 * refuses the checkpoint of a process that would thereby escape from a confinement of its own.
 */
#define _GNU_SOURCE
#include "live.h"
#include "remote.h"

#include <errno.h>
#include <string.h>

enum { LABEL_BYTES = 256 };

static pid_t guard;
static char job_label[LABEL_BYTES];
static const char *obstacle;

static void read_line(pid_t pid, const char *name, char text[LABEL_BYTES]) {
  read_proc_file(pid, name, text, LABEL_BYTES);
  text[strcspn(text, "\n")] = 0;
}

/* AppArmor also attaches profiles that restrict nothing. */
static bool is_confining(const char *label) { return strcmp(label, job_label) != 0 && strcmp(label, "unconfined") != 0 && !strstr(label, " (unconfined)"); }

static bool has_guards_credentials(pid_t pid) {
  return status_number(pid, "Uid", 10) == status_number(guard, "Uid", 10) && status_number(pid, "Gid", 10) == status_number(guard, "Gid", 10) &&
         status_number(pid, "CapPrm", 16) == status_number(guard, "CapPrm", 16);
}

/* /proc does not show Landlock, but a process under its rules cannot inspect one that is outside them. */
static bool uses_landlock(pid_t pid) {
  struct remote remote;
  if (!status_number(pid, "NoNewPrivs", 10) || !has_guards_credentials(pid) || !remote_begin(&remote, pid)) return false;
  long result = REMOTE_CALL(&remote, SYS_get_robust_list, guard, 0, 0);
  remote_end(&remote);
  return result == -EPERM;
}

static int check_process(pid_t pid) {
  char name[LABEL_BYTES], label[LABEL_BYTES];
  if (obstacle || pid == guard || state_of(pid) == 'Z') return 0;
  read_line(pid, "comm", name);
  read_line(pid, "attr/current", label);
  if (is_confining(label)) obstacle = format("the job is running %s under the security label %s, which a migration would remove", name, label);
  else if (uses_landlock(pid)) obstacle = format("the job is running %s, which has restricted itself with Landlock; CRIU cannot save that", name);
  return 0;
}

const char *confinement_obstacle(pid_t guard_pid) {
  guard = guard_pid;
  obstacle = NULL;
  read_line(guard, "attr/current", job_label);
  each_process(check_process);
  return obstacle;
}
