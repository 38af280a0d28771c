# Builds mosd-keeper, mosd-session, mosd-view, mosd-lane, mosd-step, mosd-pmix, mosd-spread, mosd-live, mosd-guard and mosd-receiver.so: `make OUT=DIR` (default: target).
# Links statically if a static C library is installed, and dynamically otherwise.
CC ?= cc
CFLAGS ?= -O2
OUT ?= target
$(if $(word 2,$(OUT)),$(error cannot build into '$(OUT)'; choose a directory without spaces in its path))
# Each compiler warns of different things, so only .ci/c-warnings turns warnings into errors.
WARNINGS = -std=gnu11 -Wall -Wextra
STATIC := $(shell echo 'int main(void) { return 0; }' | $(CC) -static -x c - -o /dev/null 2>/dev/null && echo -static)
SOURCES = $(wildcard src/*.c)
LIVE = $(filter-out live/guard.c live/receiver.c,$(wildcard live/*.c)) view/ssh_config.c view/temporary.c lane/lane.c lane/traces.c
# Live migration and mosd-spread manipulate CPU registers and support only x86-64.
PROGRAMS = mosd-keeper mosd-session mosd-view mosd-lane mosd-step mosd-pmix $(if $(findstring x86_64,$(shell $(CC) -dumpmachine)),mosd-live mosd-guard mosd-receiver.so mosd-spread)

# Keeps the dynamically linked programs loadable on glibc 2.17, where libdl and libpthread must precede libc.
HAS_GLIBC := $(shell getconf GNU_LIBC_VERSION 2>/dev/null)
ifneq ($(and $(HAS_GLIBC),$(filter x86_64-% aarch64-%,$(shell $(CC) -dumpmachine))),)
# Link-time optimization can separate the .symver directives from their uses.
OLD_GLIBC := -fno-lto old-glibc.c $(shell sed -n 's/^REDIRECT.\([a-z0-9_]*\),.*/-Wl,--wrap=\1/p' old-glibc.c) -Wl,--no-as-needed -l:libdl.so.2 -l:libpthread.so.0
endif

all: $(addprefix $(OUT)/,$(PROGRAMS))

# This file changes with the compiler or its flags, so that everything is then built again.
SETTINGS = Makefile $(filter %.c,$(SANITIZE)) $(OUT)/compiler
export COMPILER = $(CC) $(CFLAGS)
$(OUT)/compiler: always
	@mkdir -p $(OUT)
	@[ "$$(cat $@ 2>/dev/null)" = "$$COMPILER" ] || printf '%s\n' "$$COMPILER" >$@

$(OUT)/mosd-keeper: $(SOURCES) $(wildcard src/*.h) $(SETTINGS)
	$(CC) $(CFLAGS) $(WARNINGS) $(STATIC) $(SANITIZE) -o $@ $(SOURCES)

# Always linked dynamically, because it loads the machine's PAM library.
SESSION = session/mosd-session.c src/workload.c src/identity.c src/frames.c
$(OUT)/mosd-session: $(SESSION) old-glibc.c $(wildcard src/*.h) $(SETTINGS)
	$(CC) $(CFLAGS) $(WARNINGS) $(SANITIZE) -o $@ $(SESSION) $(OLD_GLIBC) -ldl

$(OUT)/mosd-view: $(wildcard view/*) $(SETTINGS)
	$(CC) $(CFLAGS) $(WARNINGS) $(STATIC) $(SANITIZE) -o $@ $(wildcard view/*.c)

LANE = $(wildcard lane/*.c) $(addprefix live/,commands.c limits.c replies.c stand_in.c util.c) view/temporary.c
$(OUT)/mosd-lane: $(LANE) $(wildcard live/*.h) lane/lane.h view/view.h view/command.h src/task_pid.h $(SETTINGS)
	$(CC) $(CFLAGS) $(WARNINGS) $(STATIC) $(SANITIZE) -o $@ $(LANE)

STEP = $(filter-out step/mosd-pmix.c,$(wildcard step/*.c)) src/tree.c
$(OUT)/mosd-step: $(STEP) step/step.h view/command.h src/keeper.h src/kill_stopped.h $(SETTINGS)
	$(CC) $(CFLAGS) $(WARNINGS) $(STATIC) $(SANITIZE) -o $@ $(STEP)

# Always linked dynamically, because it loads the machine's PMIx library.
PMIX = step/mosd-pmix.c step/message.c step/util.c
$(OUT)/mosd-pmix: $(PMIX) old-glibc.c step/step.h $(SETTINGS)
	$(CC) $(CFLAGS) $(WARNINGS) $(SANITIZE) -o $@ $(PMIX) $(OLD_GLIBC) -ldl -pthread

# Always linked dynamically, because it loads the machine's OpenSSL.
$(OUT)/mosd-spread: $(wildcard spread/*) old-glibc.c $(SETTINGS)
	$(CC) $(CFLAGS) $(WARNINGS) $(SANITIZE) -o $@ $(wildcard spread/*.c) $(OLD_GLIBC) -ldl -pthread

$(OUT)/mosd-live: $(LIVE) $(wildcard live/*.h) lane/lane.h view/view.h view/command.h src/kill_stopped.h src/task_pid.h $(SETTINGS)
	$(CC) $(CFLAGS) $(WARNINGS) $(STATIC) $(SANITIZE) -o $@ $(LIVE)

# Built without a C library, because every checkpoint image contains a copy.
$(OUT)/mosd-guard: live/guard.c src/task_pid.h $(SETTINGS)
	$(CC) $(CFLAGS) $(WARNINGS) -static -nostdlib -nostartfiles -ffreestanding -fno-stack-protector -fno-asynchronous-unwind-tables -Wl,--build-id,-z,noseparate-code -s -o $@ live/guard.c

# Never sanitized, because CRIU loads it.
$(OUT)/mosd-receiver.so: live/receiver.c live/transfer.h $(SETTINGS)
	$(CC) $(CFLAGS) $(WARNINGS) -shared -fPIC -Wl,-z,relro,-z,now -o $@ live/receiver.c

# The same programs for the tests, with AddressSanitizer and UndefinedBehaviorSanitizer. Any finding aborts the program.
# Clang links their libraries statically by default, and rejects gcc's options for that.
STATIC_SANITIZERS = $(if $(findstring clang,$(shell $(CC) --version)),,-static-libasan -static-libubsan)
sanitized:
	$(MAKE) STATIC= OLD_GLIBC= SANITIZE="-O1 -g -fsanitize=address,undefined -fno-sanitize-recover=all $(STATIC_SANITIZERS) sanitizer-options.c"

.PHONY: all always clean sanitized
clean:
	rm -f $(addprefix $(OUT)/,$(PROGRAMS))
