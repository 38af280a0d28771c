/*
 * mosd-pmix PROGRAM NAMESPACE INDEX RANK,...@NODE...
 *
 * Runs the PMIx server through which the ranks of Open MPI find each other. PMIx standardizes an API rather than a wire
 * protocol, so this program loads the machine's library; it exits with 0 and no output if there is none. The types and
 * constants below are those of the PMIx ABI, which spares the build a dependency.
 *
 * INDEX is this node's among those of the step.
 * For each local task, stdout gets the NUL-terminated variables that the task needs and an empty string, and is then closed.
 * Descriptor 0 is a socket for messages to and from srun. The server exits when that socket is closed.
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
static struct share *shares, *local;
static uint32_t share_count, task_count;

/* The fences that wait for other nodes, oldest first. The library's thread writes to this pipe. */
static int pending_fences[2];
struct fence {
  fence_callback done;
  void *context;
};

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
  message_send(0, (struct message){.type = MESSAGE_MPI, .rank = process->rank, .state = state, .value = status}, NULL);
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

static bool is_local(uint32_t rank) {
  for (long i = 0; i < local->tasks; i++)
    if (local->ranks[i] == rank) return true;
  return false;
}

/* A fence covers either local ranks, whose data is already complete, or all ranks. The wildcard is above all ranks. */
static int on_fence(const struct process *processes, size_t count, UNUSED const struct info *info,
                    UNUSED size_t info_count, char *data, size_t size, fence_callback done, void *context) {
  bool are_local = true;
  for (size_t i = 0; i < count && share_count > 1; i++) are_local &= is_local(processes[i].rank);
  if (!are_local) {
    if (processes[0].rank < task_count && count < task_count) return NOT_SUPPORTED;
    write_all(pending_fences[1], &(struct fence){done, context}, sizeof(struct fence));
    message_send(0, (struct message){.type = MESSAGE_FENCE, .size = (uint32_t)size}, data);
    return SUCCESS;
  }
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

static struct array *describe_task(const struct share *share, long local_rank) {
  struct array *task = allocate(1, sizeof *task);
  task->type = TYPE_INFO;
  add(task, "pmix.rank", TYPE_RANK, (union data){.u32 = (uint32_t)share->ranks[local_rank]});
  add(task, "pmix.lrank", TYPE_UINT16, (union data){.u16 = (uint16_t)local_rank});
  add(task, "pmix.nrank", TYPE_UINT16, (union data){.u16 = (uint16_t)local_rank});
  add_number(task, "pmix.appnum", 0);
  add_number(task, "pmix.nodeid", (uint32_t)(share - shares));
  add_string(task, "pmix.hname", share->name);
  return task;
}

static void parse_shares(char **arguments, long local_index) {
  static char host[HOST_NAME_MAX + 1];
  for (char *text; (text = arguments[share_count]); task_count += (uint32_t)shares[share_count++].tasks) {
    long tasks = 0, *ranks = allocate(strlen(text), sizeof *ranks);
    do ranks[tasks++] = strtol(text, &text, 10);
    while (*text++ == ',');
    /* A job's agent from 0.3.0 can outlive an upgrade. It passes TASKS:NODE, for consecutive ranks. */
    if (text[-1] == ':') {
      tasks = ranks[0];
      ranks = resize(ranks, (size_t)tasks * sizeof *ranks);
      for (long i = 0; i < tasks; i++) ranks[i] = task_count + i;
    }
    shares = resize(shares, (share_count + 1) * sizeof *shares);
    shares[share_count] = (struct share){.name = text, .ranks = ranks, .tasks = tasks};
  }
  /* The library finds its own node by the host name. */
  gethostname(host, sizeof host - 1);
  local = &shares[local_index];
  local->name = host;
}

static struct array describe_step(const char *namespace, const char *directory) {
  static const char *const SIZES[] = {"pmix.univ.size", "pmix.job.size", "pmix.max.size"};
  struct array step = {0};
  char *names = "", *ranks = "";
  for (const struct share *share = shares; share < shares + share_count; share++) {
    names = format("%s,%s", names, share->name);
    ranks = format("%s;%s", ranks, list_ranks(share));
  }
  for (size_t i = 0; i < sizeof SIZES / sizeof *SIZES; i++) add_number(&step, SIZES[i], task_count);
  add_number(&step, "pmix.local.size", (uint32_t)local->tasks);
  add_number(&step, "pmix.node.size", (uint32_t)local->tasks);
  add_string(&step, "pmix.jobid", namespace);
  add_string(&step, "pmix.tmpdir", directory);
  add_string(&step, "pmix.nsdir", directory);
  add(&step, "pmix.tdir.rmclean", TYPE_BOOL, (union data){.flag = true});
  add_string(&step, "pmix.nmap", format("pmix[%s]", names + 1));
  add_string(&step, "pmix.pmap", format("pmix[%s]", ranks + 1));
  add_string(&step, "pmix.lpeers", list_ranks(local));
  add(&step, "pmix.lldr", TYPE_RANK, (union data){.u32 = (uint32_t)local->ranks[0]});
  for (const struct share *share = shares; share < shares + share_count; share++)
    for (long i = 0; i < share->tasks; i++) add(&step, "pmix.pdata", TYPE_ARRAY, (union data){.pointer = describe_task(share, i)});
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

static void register_tasks(const char *namespace, const char *directory, FILE *out) {
  int (*register_step)(const char *, int, struct info *, size_t, callback, void *) = function("PMIx_server_register_nspace");
  int (*register_task)(const struct process *, uid_t, gid_t, void *, callback, void *) = function("PMIx_server_register_client");
  int (*get_variables)(const struct process *, char ***) = function("PMIx_server_setup_fork");
  struct process task = {0};
  snprintf(task.namespace, sizeof task.namespace, "%s", namespace);
  struct array step = describe_step( task.namespace, directory);
  await(register_step(task.namespace, (int)local->tasks, step.items, step.size, on_complete, NULL), "register the step");
  for (long i = 0; i < local->tasks; i++) {
    task.rank = (uint32_t)local->ranks[i];
    char **variables = NULL;
    await(register_task(&task, geteuid(), getegid(), NULL, on_complete, NULL), "register a task");
    check(get_variables(&task, &variables), "prepare a task's environment");
    for (; variables && *variables; variables++) fprintf(out, "%s%c", *variables, 0);
    fputc(0, out);
  }
}

static void complete_fences(void) {
  struct message message;
  struct fence fence;
  for (char *data; (data = message_receive(0, &message)) && read(pending_fences[0], &fence, sizeof fence) == sizeof fence;)
    fence.done(SUCCESS, message.size ? data : NULL, message.size, fence.context, free, data);
}

static int remove_entry(const char *path, UNUSED const struct stat *file, UNUSED int type, UNUSED struct FTW *position) {
  remove(path);
  return 0;
}

int main(int argc, char **argv) {
  if (argc < 5) fail("mosd-pmix is started by srun; do not run it directly");
  prctl(PR_SET_NAME, HELPER_NAME);
  /* The library's own messages must not get between the variables. */
  FILE *out = fdopen(dup(1), "w");
  if (!out || dup2(2, 1) < 0) fail("cannot redirect stdout: %m");
  parse_shares(argv + 4, atol(argv[3]));
  open_pipe(pending_fences);
  load_library(argv[1]);
  if (!library) _exit(0);
  char *directory = format("%s/pmix-XXXXXX", variable_or("MOSEY_STEP_DIR", "/tmp"));
  if (!mkdtemp(directory)) fail("cannot create %s: %m", directory);
  sem_init(&completion, 0, 0);
  start_server(directory);
  register_tasks(argv[2], directory, out);
  fclose(out);
  complete_fences();
  /* Finalizing removes the shared memory files that killed ranks have left behind. */
  int (*finalize)(void) = function("PMIx_server_finalize");
  if (has_clients) finalize();
  nftw(directory, remove_entry, 16, FTW_DEPTH | FTW_PHYS);
  _exit(0);
}
