/*
 * mosd-session: opens a session for the user of a body, as a login does, and becomes its program. Which modules that
 * takes says the machine, in /etc/pam.d/mosey. See session.c of the keeper, which starts it and tells it by numbers what
 * is open: the request, where to report, what to wait for before the session is closed, five streams, and its own id.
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
#include <sys/stat.h>
#include <unistd.h>

#define SERVICE "mosey"

/* As in <security/pam_appl.h>, which a machine need not have to build this. */
struct pam_message;
struct pam_response;
struct pam_conv {
  int (*talk)(int count, const struct pam_message **messages, struct pam_response **responses, void *data);
  void *data;
};
enum { PAM_SUCCESS = 0, PAM_TTY = 3, PAM_CONV_ERR = 19, PAM_ESTABLISH_CRED = 2, PAM_DELETE_CRED = 4, PAM_SILENT = 0x8000 };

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

/* What it is told. */
enum { REQUEST, REPORT, HOLD, STREAMS, WARDEN = STREAMS + 5, GIVEN };

static int report = -1;

static _Noreturn void fail(const struct failure *failure) {
  struct session_word word = {.failure = *failure};
  _exit(write(report, &word, sizeof word) < 0 ? 126 : 127);
}

static _Noreturn void refuse(const char *what, const char *why) {
  struct failure failure = {.stage = STAGE_USER, .error = EACCES};
  snprintf(failure.why, sizeof failure.why, "%s: %s", what, why);
  fail(&failure);
}

/* There is nobody to talk to. */
static int talk(int count, const struct pam_message **messages, struct pam_response **responses, void *data) {
  (void)count, (void)messages, (void)responses, (void)data;
  return PAM_CONV_ERR;
}

/* False where the machine has no PAM. */
static bool load(void) {
  void *library = dlopen("libpam.so.0", RTLD_NOW | RTLD_GLOBAL);
  if (!library) return false;
  struct {
    const char *name;
    void *place;
  } wanted[] = {{"pam_start", &pam.start},
                {"pam_set_item", &pam.set_item},
                {"pam_acct_mgmt", &pam.acct_mgmt},
                {"pam_setcred", &pam.setcred},
                {"pam_open_session", &pam.open_session},
                {"pam_close_session", &pam.close_session},
                {"pam_end", &pam.end},
                {"pam_getenvlist", &pam.getenvlist},
                {"pam_strerror", &pam.strerror}};
  for (size_t i = 0; i < sizeof wanted / sizeof *wanted; i++) {
    void *function = dlsym(library, wanted[i].name);
    if (!function) refuse("cannot open a PAM session: missing function in libpam", wanted[i].name);
    memcpy(wanted[i].place, &function, sizeof function);
  }
  return true;
}

static void check(const char *what, int status) {
  if (status != PAM_SUCCESS) refuse(what, pam.strerror(pam.handle, status));
}

static void open_session(const char *user) {
  static const struct pam_conv conversation = {talk, NULL};
  if (pam.start(SERVICE, user, &conversation, &pam.handle) != PAM_SUCCESS) refuse("cannot open a PAM session", "pam_start failed");
  pam.set_item(pam.handle, PAM_TTY, SERVICE);
  check("PAM rejected the user's account", pam.acct_mgmt(pam.handle, PAM_SILENT));
  pam.setcred(pam.handle, PAM_ESTABLISH_CRED | PAM_SILENT); /* fails where nothing is said of "auth" */
  check("cannot open a PAM session", pam.open_session(pam.handle, PAM_SILENT));
}

/* What the modules say goes before what the job has: the session is another one than where it was submitted. */
static void add_variables(struct spawn *spawn) {
  char **more = pam.getenvlist(pam.handle);
  size_t count = 0, added = 0;
  while (spawn->variables[count]) count++;
  while (more && more[added]) added++;
  char **all = calloc(count + added + 1, sizeof *all);
  if (!all || !added) return;
  size_t size = 0;
  for (size_t i = 0; i < count; i++) {
    size_t name = strcspn(spawn->variables[i], "=") + 1;
    bool replaced = false;
    for (size_t j = 0; j < added; j++) replaced |= strncmp(spawn->variables[i], more[j], name) == 0;
    if (!replaced) all[size++] = spawn->variables[i];
  }
  memcpy(all + size, more, added * sizeof *more);
  spawn->variables = all;
}

/* Stays root, so that its user can't end it. What modules have opened stays open, for it may be what keeps the session. */
static _Noreturn void hold(const int given[GIVEN]) {
  int until = given[HOLD];
  for (int number = 1; number <= 64; number++) signal(number, SIG_IGN);
  signal(SIGCHLD, SIG_DFL); /* modules start helpers */
  prctl(PR_SET_NAME, "mosd-session");
  setsid();
  if (chdir("/") < 0) _exit(1);
  for (int i = 0; i < WARDEN; i++)
    if (i != HOLD && given[i] >= 0) close(given[i]);
  char end;
  while (read(until, &end, 1) < 0 && errno == EINTR) continue;
  int status = pam.close_session(pam.handle, PAM_SILENT);
  pam.setcred(pam.handle, PAM_DELETE_CRED | PAM_SILENT);
  pam.end(pam.handle, status);
  _exit(0);
}

static uint8_t *read_request(int fd, size_t *size) {
  struct stat file;
  if (fstat(fd, &file) < 0) return NULL;
  uint8_t *bytes = malloc((size_t)file.st_size + 1);
  *size = (size_t)file.st_size;
  return bytes && read(fd, bytes, *size) == file.st_size ? bytes : NULL;
}

int main(int count, char **arguments) {
  if (count != 1 + GIVEN) {
    fprintf(stderr, "mosd-session: this program is started by mosd-keeper; do not run it directly\n");
    return 2;
  }
  int given[GIVEN];
  for (int i = 0; i < GIVEN; i++) given[i] = atoi(arguments[1 + i]);
  /* Helpers of modules get none of it. */
  for (int i = 0; i < WARDEN; i++)
    if (given[i] >= 0) fcntl(given[i], F_SETFD, FD_CLOEXEC);
  /* Modules may say something, and open files: not where a body's streams will be. */
  for (int fd = open("/dev/null", O_RDWR); fd >= 0 && fd < FIRST_FREE_FD;) fd = dup(fd);
  report = given[REPORT];
  struct spawn spawn;
  size_t size;
  uint8_t *request = read_request(given[REQUEST], &size);
  if (!request || !spawn_parse(request, size, true, &spawn) || !spawn.session) refuse("cannot open a PAM session", "cannot read the request from mosd-keeper");
  char *user = strndup(spawn.session, strcspn(spawn.session, "\n"));
  body_settle(&spawn);
  identity_leave_keys();
  if (load()) {
    open_session(user);
    add_variables(&spawn);
    pid_t holder = fork();
    if (holder == 0) hold(given);
    if (holder < 0) refuse("cannot fork the process that holds the PAM session", strerror(errno));
    struct session_word word = {.holder = holder};
    if (write(report, &word, sizeof word) < 0) return 126;
  }
  /* Nothing but the streams is the program's; those are put in their places from here. */
  for (int fd = 0; fd < 1024; fd++) {
    int flags = fcntl(fd, F_GETFD);
    if (flags >= 0) fcntl(fd, F_SETFD, flags | FD_CLOEXEC);
  }
  struct failure failure = {0};
  body_enter(&spawn, given + STREAMS, (pid_t)given[WARDEN], &failure);
  fail(&failure);
}
