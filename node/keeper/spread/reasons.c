#include "reasons.h"

static const struct {
  const char *code, *text;
} REASONS[REASON_COUNT] = {
    [REASON_NONE] = {"none", "its processes were about to leave"},
    [REASON_FREE_CORE] = {"free_core", "this machine's own cores were free"},
    [REASON_SHORT] = {"short", "its processes were too short to be worth copying"},
    [REASON_LOADS_CODE] = {"loads_code", "its processes were loading libraries"},
    [REASON_MANY_CALLS] = {"many_calls", "its processes make too many system calls; give each worker larger tasks"},
    [REASON_NO_SLOT] = {"no_slot", "no further slot was free"},
    [REASON_MOMENT] = {"moment", "its processes were waiting"},
    [REASON_THREADS] = {"threads", "its processes use threads; try OMP_NUM_THREADS=1"},
    [REASON_UNTRACEABLE] = {"untraceable", "its processes cannot be traced, as under a debugger"},
    [REASON_CONFINED] = {"confined", "its processes filter their system calls"},
    [REASON_LIMITED] = {"limited", "its processes have a limit or timer on CPU time or address space; see 'ulimit -a'"},
    [REASON_DEVICE] = {"device", "its processes map a device, such as a GPU, or a deleted file"},
    [REASON_SPECIAL_MEMORY] = {"special_memory", "its processes use memory that cannot be copied"},
    [REASON_MPI] = {"mpi", "its processes use MPI; submit a multi-node job instead"},
    [REASON_SIZE] = {"size", "its processes outgrew the memory of their slots"},
    [REASON_INSTRUCTION] = {"instruction", "its processes use instructions that the other CPUs lack"},
    [REASON_CALL] = {"call", "its processes make system calls that only they can execute, such as fork"},
    [REASON_SHARED_MEMORY] = {"shared_memory", "its processes work in shared memory"},
    [REASON_FAULT] = {"fault", "its processes handle faults"},
    [REASON_WAITING] = {"waiting", "its processes often wait"},
    [REASON_SIGNAL] = {"signal", "its processes often receive signals"},
    [REASON_FILE_CHANGED] = {"file_changed", "its processes map files that change"},
    [REASON_LOG_FULL] = {"log_full", "its processes read much data"},
    [REASON_SLOT_ENDS] = {"slot_ends", "its slots had to end"},
    [REASON_SLOT_LOST] = {"slot_lost", "its slots were lost"},
    [REASON_SLOT_FAILED] = {"slot_failed", "its slots could not load the processes"},
    [REASON_EXITED] = {"exited", "its processes were too short to be worth copying"},
};

const char *reason_code(enum reason reason) { return REASONS[reason].code; }

const char *reason_text(enum reason reason) { return REASONS[reason].text; }
