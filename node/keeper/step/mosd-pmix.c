/*
 * mosd-pmix TASKS PROGRAM
 *
 * Runs the PMIx server through which the ranks of Open MPI find each other. PMIx standardizes an API rather than a wire
 * protocol, so this program loads the machine's library; it exits with 0 and no output if there is none. The types and
 * constants below are those of the PMIx ABI, which spares the build a dependency.
 *
 * For each task, stdout gets the NUL-terminated variables that the task needs and an empty string, and is then closed.
 * Descriptor 0 is a socket that gets a struct pmix_event for each change. The server exits when that socket is closed.
 */
#define _GNU_SOURCE
#include "step.h"

#include <dlfcn.h>
#include <ftw.h>
#include <limits.h>
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

enum { SUCCESS = 0, NOT_SUPPORTED = -47, OPERATION_SUCCEEDED = -157 };
enum { TYPE_BOOL = 1, TYPE_STRING = 3, TYPE_UINT16 = 13, TYPE_UINT32 = 14, TYPE_INFO = 24, TYPE_ARRAY = 39, TYPE_RANK = 40 };

struct process {
  char namespace[256];
  uint32_t rank;
};

struct array {
  uint16_t type;
  size_t size;
  struct info *items;
};

struct info {
  char key[512];
  uint32_t flags;
  struct {
    uint16_t type;
    union data {
      bool flag;
      uint16_t u16;
      uint32_t u32;
      const void *pointer;
      void *largest[3];
    } data;
  } value;
};

typedef void (*callback)(int status, void *context);
typedef void (*fence_callback)(int status, const char *data, size_t size, void *context, void (*release)(void *), void *memory);

#define UNUSED __attribute__((unused))

static const char LIBRARY[] = "libpmix.so.2";
static void *library;
static sem_t completion;
static int completion_status;
static _Atomic bool has_clients;

/* ---- finding the library ---- */

static void load_beside(const char *program) {
  if (library || access(program, X_OK) < 0) return;
  int length = (int)(strrchr(program, '/') - program);
  library = dlopen(format("%.*s/../lib/%s", length, program, LIBRARY), RTLD_NOW | RTLD_GLOBAL);
}

/* Prefers the library of the program's or mpirun's own prefix, such as a conda environment, to the system's. */
static void load_library(const char *program) {
  if (strchr(program, '/')) load_beside(program);
  for (char *path = format("%s", variable_or("PATH", "")); path;) load_beside(format("%s/mpirun", strsep(&path, ":")));
  if (!library) library = dlopen(LIBRARY, RTLD_NOW | RTLD_GLOBAL);
}

static void *function(const char *name) {
  void *address = dlsym(library, name);
  if (!address) fail("%s has no %s", LIBRARY, name);
  return address;
}

/* ---- requests from the tasks, on the library's thread ---- */

static int report(const struct process *process, enum mpi_state state, int status) {
  write_all(0, &(struct pmix_event){process->rank, state, status}, sizeof(struct pmix_event));
  return OPERATION_SUCCEEDED;
}

static int on_connected(const struct process *process, UNUSED void *object, UNUSED callback done, UNUSED void *context) {
  has_clients = true;
  return report(process, MPI_INITIALIZED, 0);
}

static int on_finalized(const struct process *process, UNUSED void *object, UNUSED callback done, UNUSED void *context) {
  return report(process, MPI_FINALIZED, 0);
}

static int on_abort(const struct process *process, UNUSED void *object, int status, UNUSED const char *message,
                    UNUSED struct process *targets, UNUSED size_t count, UNUSED callback done, UNUSED void *context) {
  return report(process, MPI_ABORTED, status);
}

/* The library handles a rank's request to delete files after its exit, but only if this handler exists. */
static int on_job_control(UNUSED const struct process *process, UNUSED const struct process *targets, UNUSED size_t count,
                          UNUSED const struct info *info, UNUSED size_t info_count, UNUSED void *done, UNUSED void *context) {
  return NOT_SUPPORTED;
}

/* All ranks are local, so their data is already complete. */
static int on_fence(UNUSED const struct process *processes, UNUSED size_t count, UNUSED const struct info *info,
                    UNUSED size_t info_count, char *data, size_t size, fence_callback done, void *context) {
  char *copy = size ? memcpy(resize(NULL, size), data, size) : NULL;
  done(SUCCESS, copy, size, context, free, copy);
  return SUCCESS;
}

/* ---- describing the step ---- */

static void add(struct array *array, const char *key, uint16_t type, union data data) {
  array->items = resize(array->items, (array->size + 1) * sizeof *array->items);
  struct info *info = &array->items[array->size++];
  *info = (struct info){.value = {type, data}};
  snprintf(info->key, sizeof info->key, "%s", key);
}

static void add_string(struct array *array, const char *key, const char *text) { add(array, key, TYPE_STRING, (union data){.pointer = text}); }

static void add_number(struct array *array, const char *key, uint32_t number) { add(array, key, TYPE_UINT32, (union data){.u32 = number}); }

static struct array *describe_task(uint32_t rank, const char *host) {
  struct array *task = allocate(1, sizeof *task);
  task->type = TYPE_INFO;
  add(task, "pmix.rank", TYPE_RANK, (union data){.u32 = rank});
  add(task, "pmix.lrank", TYPE_UINT16, (union data){.u16 = (uint16_t)rank});
  add(task, "pmix.nrank", TYPE_UINT16, (union data){.u16 = (uint16_t)rank});
  add_number(task, "pmix.appnum", 0);
  add_number(task, "pmix.nodeid", 0);
  add_string(task, "pmix.hname", host);
  return task;
}

static struct array describe_step(uint32_t tasks, const char *namespace, const char *directory) {
  static const char *const SIZES[] = {"pmix.univ.size", "pmix.job.size", "pmix.max.size", "pmix.local.size", "pmix.node.size"};
  static char host[HOST_NAME_MAX + 1];
  struct array step = {0};
  char *ranks = allocate(tasks, sizeof "4294967295,"), *end = ranks;
  gethostname(host, sizeof host - 1);
  for (uint32_t rank = 0; rank < tasks; rank++) end += sprintf(end, rank ? ",%u" : "%u", rank);
  for (size_t i = 0; i < sizeof SIZES / sizeof *SIZES; i++) add_number(&step, SIZES[i], tasks);
  add_string(&step, "pmix.jobid", namespace);
  add_string(&step, "pmix.tmpdir", directory);
  add_string(&step, "pmix.nsdir", directory);
  add(&step, "pmix.tdir.rmclean", TYPE_BOOL, (union data){.flag = true});
  add_string(&step, "pmix.nmap", format("pmix[%s]", host));
  add_string(&step, "pmix.pmap", format("pmix[%s]", ranks));
  add_string(&step, "pmix.lpeers", ranks);
  add(&step, "pmix.lldr", TYPE_RANK, (union data){.u32 = 0});
  for (uint32_t rank = 0; rank < tasks; rank++) add(&step, "pmix.pdata", TYPE_ARRAY, (union data){.pointer = describe_task(rank, host)});
  return step;
}

/* ---- running the server ---- */

static void check(int status, const char *action) {
  if (status != SUCCESS && status != OPERATION_SUCCEEDED) fail("PMIx cannot %s: error %d", action, status);
}

static void on_complete(int status, UNUSED void *context) {
  completion_status = status;
  sem_post(&completion);
}

static void await(int status, const char *action) {
  while (status == SUCCESS && sem_wait(&completion) < 0) continue;
  check(status == SUCCESS ? completion_status : status, action);
}

static void start_server(const char *directory) {
  /* Each version of PMIx appends optional handlers to this table. */
  static void *handlers[128] = {on_connected, on_finalized, on_abort, on_fence, [19] = on_job_control};
  int (*init)(void *, struct info *, size_t) = function("PMIx_server_init");
  struct array settings = {0};
  add_string(&settings, "pmix.srvr.tmpdir", directory);
  add_string(&settings, "pmix.sys.tmpdir", directory);
  /* This store works between all versions and needs no shared memory. */
  setenv("PMIX_MCA_gds", "hash", 1);
  /* The server needs no hardware topology, and probing it would take most of its time and memory. */
  setenv("HWLOC_PLUGINS_PATH", directory, 1);
  setenv("HWLOC_COMPONENTS", "no_os,stop", 1);
  check(init(handlers, settings.items, settings.size), "start its server");
}

static void register_tasks(uint32_t tasks, const char *directory, FILE *out) {
  int (*register_step)(const char *, int, struct info *, size_t, callback, void *) = function("PMIx_server_register_nspace");
  int (*register_task)(const struct process *, uid_t, gid_t, void *, callback, void *) = function("PMIx_server_register_client");
  int (*get_variables)(const struct process *, char ***) = function("PMIx_server_setup_fork");
  struct process task = {0};
  snprintf(task.namespace, sizeof task.namespace, "mosey.%s.%d", variable_or("SLURM_JOB_ID", "0"), getpid());
  struct array step = describe_step(tasks, task.namespace, directory);
  await(register_step(task.namespace, (int)tasks, step.items, step.size, on_complete, NULL), "register the step");
  for (; task.rank < tasks; task.rank++) {
    char **variables = NULL;
    await(register_task(&task, geteuid(), getegid(), NULL, on_complete, NULL), "register a task");
    check(get_variables(&task, &variables), "prepare a task's environment");
    for (; variables && *variables; variables++) fprintf(out, "%s%c", *variables, 0);
    fputc(0, out);
  }
}

static int remove_entry(const char *path, UNUSED const struct stat *file, UNUSED int type, UNUSED struct FTW *position) {
  remove(path);
  return 0;
}

int main(int argc, char **argv) {
  if (argc != 3) fail("mosd-pmix is started by srun; do not run it directly");
  prctl(PR_SET_NAME, HELPER_NAME);
  /* The library's own messages must not get between the variables. */
  FILE *out = fdopen(dup(1), "w");
  if (!out || dup2(2, 1) < 0) fail("cannot redirect stdout: %m");
  load_library(argv[2]);
  if (!library) _exit(0);
  char *directory = format("%s/pmix-XXXXXX", variable_or("MOSEY_STEP_DIR", "/tmp"));
  if (!mkdtemp(directory)) fail("cannot create %s: %m", directory);
  sem_init(&completion, 0, 0);
  start_server(directory);
  register_tasks((uint32_t)atol(argv[1]), directory, out);
  fclose(out);
  read_all(0, &(size_t){0});
  /* Finalizing removes the shared memory files that killed ranks have left behind. */
  int (*finalize)(void) = function("PMIx_server_finalize");
  if (has_clients) finalize();
  nftw(directory, remove_entry, 16, FTW_DEPTH | FTW_PHYS);
  _exit(0);
}
