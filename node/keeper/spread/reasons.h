/* The reasons why a process stays at home or returns. Slots send the numbers, so a change needs a new PROTOCOL_VERSION. */
#ifndef MOSEY_SPREAD_REASONS_H
#define MOSEY_SPREAD_REASONS_H

enum reason {
  REASON_NONE,
  /* Found by sampling. */
  REASON_FREE_CORE,
  REASON_SHORT,
  REASON_LOADS_CODE,
  REASON_MANY_CALLS,
  REASON_NO_SLOT,
  /* Found at the departure. */
  REASON_MOMENT,
  REASON_THREADS,
  REASON_UNTRACEABLE,
  REASON_CONFINED,
  REASON_LIMITED,
  REASON_DEVICE,
  REASON_SPECIAL_MEMORY,
  REASON_MPI,
  REASON_SIZE,
  REASON_INSTRUCTION,
  /* Found during a visit. */
  REASON_CALL,
  REASON_SHARED_MEMORY,
  REASON_FAULT,
  REASON_WAITING,
  REASON_SIGNAL,
  REASON_FILE_CHANGED,
  REASON_LOG_FULL,
  REASON_SLOT_ENDS,
  REASON_SLOT_LOST,
  REASON_SLOT_FAILED,
  REASON_EXITED,
  REASON_COUNT
};

/* A word for the log of visits. */
const char *reason_code(enum reason reason);
/* Completes "stayed here because", with a remedy if there is one. */
const char *reason_text(enum reason reason);

#endif
