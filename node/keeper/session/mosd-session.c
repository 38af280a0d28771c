/*
 * mosd-session opens a PAM session for a workload's user, as a login does, and then execs the workload's program.
 * /etc/pam.d/mosey configures the modules. A warden starts it (see ../src/session.c) with numeric arguments: the
 * descriptors of the SPAWN payload, the report pipe, the hold pipe and five streams, followed by the warden's PID. The
 * session stays open until the warden closes the hold pipe.
 */
#define _GNU_SOURCE
#include "../src/keeper.h"

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#define SERVICE "mosey"

/* Declared as in <security/pam_appl.h>, so that the build does not need the PAM headers. */
struct pam_message;
struct pam_response;
struct pam_conv {
  int (*conv)(int count, const struct pam_message **messages, struct pam_response **responses, void *data);
  void *data;
};
enum { PAM_SUCCESS = 0, PAM_TTY = 3, PAM_CONV_ERR = 19, PAM_ESTABLISH_CRED = 2, PAM_DELETE_CRED = 4, PAM_SILENT = 0x8000 };
enum { PAM_PERM_DENIED = 6, PAM_AUTH_ERR = 7, PAM_NEW_AUTHTOK_REQD = 12, PAM_ACCT_EXPIRED = 13, PAM_AUTHTOK_EXPIRED = 27 };

static struct {
  void *handle;
  int (*start)(const char *service, const char *user, const struct pam_conv *conversation, void **handle);
  int (*set_item)(void *handle, int item, const void *value);
  int (*acct_mgmt)(void *handle, int flags);
  int (*setcred)(void *handle, int flags);
  int (*open_session)(void *handle, int flags);
  int (*close_session)(void *handle, int flags);
  int (*end)(void *handle, int status);
  char **(*getenvlist)(void *handle);
  const char *(*strerror)(void *handle, int status);
} pam;

/* Positions of the command-line arguments. */
enum { REQUEST_FD, REPORT_FD, HOLD_FD, STREAM_FDS, WARDEN_PID = STREAM_FDS + 5, ARGUMENT_COUNT };

static int report_fd = -1;

static _Noreturn void fail(const struct failure *failure) {
  struct session_report message = {.failure = *failure};
  _exit(write(report_fd, &message, sizeof message) < 0 ? 126 : 127);
}

static _Noreturn void refuse_with(int error, const char *context, const char *reason) {
  struct failure failure = {.stage = STAGE_USER, .error = error};
  snprintf(failure.reason, sizeof failure.reason, "%s: %s", context, reason);
  fail(&failure);
}

static _Noreturn void refuse(const char *context, const char *reason) { refuse_with(EACCES, context, reason); }

/* No user is present to answer a prompt. */
static int reject_prompts(int count, const struct pam_message **messages, struct pam_response **responses, void *data) {
  (void)count, (void)messages, (void)responses, (void)data;
  return PAM_CONV_ERR;
}

static bool starts_with(const char *text, const char *prefix) { return strncmp(text, prefix, strlen(prefix)) == 0; }

/* Returns false if libpam is not installed. A broken libpam must not turn the account checks off. */
static bool load_pam(void) {
  void *library = dlopen("libpam.so.0", RTLD_NOW | RTLD_GLOBAL);
  if (!library) {
    const char *error = dlerror();
    if (starts_with(error, "libpam.so.0: ") && strstr(error, strerror(ENOENT))) return false;
    refuse("cannot load libpam", error);
  }
  struct {
    const char *name;
    void *target;
  } symbols[] = {{"pam_start", &pam.start},
                 {"pam_set_item", &pam.set_item},
                 {"pam_acct_mgmt", &pam.acct_mgmt},
                 {"pam_setcred", &pam.setcred},
                 {"pam_open_session", &pam.open_session},
                 {"pam_close_session", &pam.close_session},
                 {"pam_end", &pam.end},
                 {"pam_getenvlist", &pam.getenvlist},
                 {"pam_strerror", &pam.strerror}};
  for (size_t i = 0; i < sizeof symbols / sizeof *symbols; i++) {
    void *function = dlsym(library, symbols[i].name);
    if (!function) refuse("cannot open a PAM session: missing function in libpam", symbols[i].name);
    memcpy(symbols[i].target, &function, sizeof function);
  }
  return true;
}

static void check(const char *context, int status) {
  if (status != PAM_SUCCESS) refuse(context, pam.strerror(pam.handle, status));
}

/* EKEYREJECTED tells the daemon that the account is at fault, and not the machine. */
static void check_account(void) {
  int status = pam.acct_mgmt(pam.handle, PAM_SILENT);
  if (status == PAM_PERM_DENIED || status == PAM_AUTH_ERR || status == PAM_NEW_AUTHTOK_REQD || status == PAM_ACCT_EXPIRED || status == PAM_AUTHTOK_EXPIRED)
    refuse_with(EKEYREJECTED, "PAM rejected the user's account", pam.strerror(pam.handle, status));
  check("PAM cannot check the user's account", status);
}

static void open_session(const char *user) {
  static const struct pam_conv conversation = {reject_prompts, NULL};
  if (pam.start(SERVICE, user, &conversation, &pam.handle) != PAM_SUCCESS) refuse("cannot open a PAM session", "pam_start failed");
  pam.set_item(pam.handle, PAM_TTY, SERVICE);
  check_account();
  pam.setcred(pam.handle, PAM_ESTABLISH_CRED | PAM_SILENT); /* fails harmlessly if no "auth" module is configured */
  check("cannot open a PAM session", pam.open_session(pam.handle, PAM_SILENT));
}

static bool starts_with_any(const char *text, const char *const *prefixes) {
  while (*prefixes && !starts_with(text, *prefixes)) prefixes++;
  return *prefixes;
}

/* Returns the entry that has the same name as the variable NAME=VALUE, or else the terminating NULL entry. */
static char **find_variable(char **environment, const char *variable) {
  while (*environment && strncmp(*environment, variable, strcspn(variable, "=") + 1) != 0) environment++;
  return environment;
}

/* The job's variables take priority over PAM's, which pam_env fills with the machine's defaults. */
static void merge_pam_environment(struct spawn *spawn) {
  /* The job's values of these describe the session from which it was submitted. */
  static const char *const session[] = {"XDG_SESSION_", "XDG_RUNTIME_DIR=", "XDG_SEAT=", "XDG_VTNR=", "DBUS_SESSION_BUS_ADDRESS=", "KRB5CCNAME=", NULL};
  /* Adding one of these would override another: LC_ALL overrides LANG, and a second GPU filter hides the assigned GPU. */
  static const char *const locale[] = {"LANG=", "LANGUAGE=", "LC_", NULL};
  static const char *const gpu[] = {"CUDA_VISIBLE_DEVICES=", "ROCR_VISIBLE_DEVICES=", "HIP_VISIBLE_DEVICES=", "GPU_DEVICE_ORDINAL=", NULL};
  char **pam_environment = pam.getenvlist(pam.handle);
  size_t count = 0, added = 0;
  while (spawn->environment[count]) count++;
  while (pam_environment && pam_environment[added]) added++;
  char **merged = calloc(count + added + 1, sizeof *merged);
  if (!merged) refuse("cannot open a PAM session", strerror(errno));
  memcpy(merged, spawn->environment, count * sizeof *merged);
  bool has_gpu = *find_variable(merged, "MOSEY_GPU=");
  for (size_t i = 0; i < added; i++) {
    char *variable = pam_environment[i], **entry = find_variable(merged, variable);
    if (starts_with_any(variable, locale) || (has_gpu && starts_with_any(variable, gpu))) continue;
    if (!*entry || starts_with_any(variable, session)) *entry = variable;
  }
  spawn->environment = merged;
}

/*
 * The holder stays root, so that the user cannot kill it. Descriptors opened by PAM modules stay open, because the
 * session may depend on them.
 */
static _Noreturn void hold_session(const int passed[ARGUMENT_COUNT]) {
  int hold_fd = passed[HOLD_FD];
  for (int number = 1; number <= 64; number++) signal(number, SIG_IGN);
  signal(SIGCHLD, SIG_DFL); /* PAM modules wait for helper processes */
  prctl(PR_SET_NAME, "mosd-session");
  setsid();
  if (chdir("/") < 0) _exit(1);
  for (int i = 0; i < WARDEN_PID; i++)
    if (i != HOLD_FD && passed[i] >= 0) close(passed[i]);
  char byte;
  while (read(hold_fd, &byte, 1) < 0 && errno == EINTR) continue;
  int status = pam.close_session(pam.handle, PAM_SILENT);
  pam.setcred(pam.handle, PAM_DELETE_CRED | PAM_SILENT);
  pam.end(pam.handle, status);
  _exit(0);
}

static pid_t fork_or_refuse(void) {
  pid_t pid = fork();
  if (pid < 0) refuse("cannot fork the process that holds the PAM session", strerror(errno));
  return pid;
}

/* Forks twice, so that the warden adopts the holder. Otherwise, a program that waits for all its children would hang. */
static void start_holder(const int passed[ARGUMENT_COUNT]) {
  pid_t intermediate = fork_or_refuse();
  if (intermediate == 0) {
    struct session_report message = {.holder = fork_or_refuse()};
    if (message.holder == 0) hold_session(passed);
    _exit(write(report_fd, &message, sizeof message) < 0 ? 126 : 0);
  }
  int status = 0;
  while (waitpid(intermediate, &status, 0) < 0 && errno == EINTR) continue;
  if (status != 0) _exit(126);
}

static uint8_t *read_request(int fd, size_t *size) {
  off_t end = lseek(fd, 0, SEEK_END);
  if (end < 0) return NULL;
  *size = (size_t)end;
  uint8_t *bytes = malloc(*size + 1);
  return bytes && pread(fd, bytes, *size, 0) == end ? bytes : NULL;
}

int main(int count, char **arguments) {
  if (count != 1 + ARGUMENT_COUNT) {
    fprintf(stderr, "mosd-session: this program is started by mosd-keeper; do not run it directly\n");
    return 2;
  }
  int passed[ARGUMENT_COUNT];
  for (int i = 0; i < ARGUMENT_COUNT; i++) passed[i] = atoi(arguments[1 + i]);
  /* Helper processes of PAM modules must not inherit these descriptors. */
  for (int i = 0; i < WARDEN_PID; i++)
    if (passed[i] >= 0) fcntl(passed[i], F_SETFD, FD_CLOEXEC);
  /* PAM modules may print messages and open files, so the descriptors for the workload's streams are reserved. */
  for (int fd = open("/dev/null", O_RDWR); fd >= 0 && fd < FIRST_FREE_FD;) fd = dup(fd);
  report_fd = passed[REPORT_FD];
  struct spawn spawn;
  size_t size;
  uint8_t *request = read_request(passed[REQUEST_FD], &size);
  if (!request || !spawn_parse(request, size, true, &spawn) || !spawn.session) refuse("cannot open a PAM session", "cannot read the request from mosd-keeper");
  char *user = strndup(spawn.session, strcspn(spawn.session, "\n"));
  workload_prepare(&spawn);
  identity_detach_keyring();
  if (load_pam()) {
    open_session(user);
    merge_pam_environment(&spawn);
    start_holder(passed);
  } else {
    /* The warden treats an exit without any report as a failed start. */
    struct session_report no_holder = {0};
    if (write(report_fd, &no_holder, sizeof no_holder) < 0) return 126;
  }
  /* The program inherits only its streams, which workload_exec duplicates into place. */
  for (int fd = 0; fd < 1024; fd++) {
    int flags = fcntl(fd, F_GETFD);
    if (flags >= 0) fcntl(fd, F_SETFD, flags | FD_CLOEXEC);
  }
  struct failure failure = {0};
  workload_exec(&spawn, passed + STREAM_FDS, (pid_t)passed[WARDEN_PID], &failure);
  fail(&failure);
}
