/* Finds the System V objects of a job. The kernel records only which processes used an object last. */
#define _GNU_SOURCE
#include "live.h"
#include "snapshot.h"

#include <string.h>
#include <sys/msg.h>
#include <sys/sem.h>
#include <sys/shm.h>
#include <unistd.h>

/* In the order of precedence. */
enum user { NOBODY, EXITED, OUTSIDER, JOB };

struct object {
  enum user user;
  uid_t owner;
  time_t used_at;
};

/* In the job's own PID namespace, an outsider appears as 0, and the job's processes keep their numbers after they exit. */
static void add_user(struct object *object, pid_t pid) {
  enum user user = pid <= 0 ? NOBODY : is_in_job(pid) ? JOB : state_of(pid) == 'X' ? EXITED : OUTSIDER;
  if (user > object->user) object->user = user;
}

static time_t later(time_t one, time_t other) { return one > other ? one : other; }

static struct object inspect(enum system_v_kind kind, int id) {
  struct object object = {0};
  struct shmid_ds memory;
  struct semid_ds semaphores;
  struct msqid_ds queue;
  if (kind == SYSTEM_V_MEMORY && shmctl(id, IPC_STAT, &memory) == 0) {
    object = (struct object){memory.shm_nattch ? OUTSIDER : NOBODY, memory.shm_perm.uid, later(memory.shm_ctime, memory.shm_atime)};
    add_user(&object, memory.shm_cpid);
    add_user(&object, memory.shm_lpid);
  }
  if (kind == SYSTEM_V_SEMAPHORES && semctl(id, 0, IPC_STAT, &semaphores) == 0) {
    object = (struct object){NOBODY, semaphores.sem_perm.uid, later(semaphores.sem_ctime, semaphores.sem_otime)};
    for (int i = 0; i < (int)semaphores.sem_nsems; i++) add_user(&object, semctl(id, i, GETPID));
  }
  if (kind == SYSTEM_V_QUEUE && msgctl(id, IPC_STAT, &queue) == 0) {
    object = (struct object){NOBODY, queue.msg_perm.uid, later(queue.msg_stime, queue.msg_rtime)};
    add_user(&object, queue.msg_lspid);
    add_user(&object, queue.msg_lrpid);
  }
  return object;
}

/* Returns an object's ID, or -1. */
static int find_object(enum system_v_kind kind, enum user user, time_t used_since) {
  static const char *const tables[] = {[SYSTEM_V_MEMORY] = "shm", [SYSTEM_V_SEMAPHORES] = "sem", [SYSTEM_V_QUEUE] = "msg"};
  char line[512];
  int found = -1;
  FILE *table = fopen(format("/proc/sysvipc/%s", tables[kind]), "re");
  for (int id; table && found < 0 && fgets(line, sizeof line, table);) {
    if (sscanf(line, "%*d %d", &id) != 1) continue;
    struct object object = inspect(kind, id);
    if (object.user == user && (user == JOB || (object.owner == getuid() && object.used_at >= used_since))) found = id;
  }
  if (table) fclose(table);
  return found;
}

bool uses_system_v(enum system_v_kind kind, const struct snapshot *snapshot) {
  EACH(mapping, snapshot->mappings) {
    if (kind == SYSTEM_V_MEMORY && starts_with(mapping->path, "/SYSV")) return true;
  }
  return find_object(kind, JOB, 0) >= 0;
}

/* A process inherits the page fault counts of the children that it reaps. */
static int has_reaped_child(pid_t pid) {
  char text[512];
  unsigned long faults = 0;
  read_proc_file(pid, "stat", text, sizeof text);
  const char *name_end = strrchr(text, ')');
  return name_end && sscanf(name_end + 1, " %*c %*d %*d %*d %*d %*d %*u %*u %lu", &faults) == 1 && faults > 0;
}

const char *system_v_orphan_obstacle(int64_t job_started_ns) {
  static const char ipcrm_options[] = {[SYSTEM_V_MEMORY] = 'm', [SYSTEM_V_SEMAPHORES] = 's', [SYSTEM_V_QUEUE] = 'q'};
  for (enum system_v_kind kind = 0; !has_pid_namespace() && kind < LENGTH(ipcrm_options); kind++) {
    int id = find_object(kind, EXITED, job_started_ns / NANOS_PER_SECOND);
    if (id >= 0 && each_process(has_reaped_child))
      return format("the job may need a System V object whose last user has exited; if it does not, run 'ipcrm -%c %d' on its host", ipcrm_options[kind], id);
  }
  return NULL;
}
