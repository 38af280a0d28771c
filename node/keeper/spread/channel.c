#include "copy.h"

static enum frame_kind interpret(struct copy *copy, enum frame_kind kind) {
  copy->is_recalled |= kind == FRAME_RECALL;
  copy->is_dropped |= kind == FRAME_DROP || kind == FRAME_LOST;
  return copy->is_dropped ? FRAME_LOST : kind == FRAME_RECALL ? FRAME_NONE : kind;
}

enum frame_kind channel_receive(struct copy *copy) {
  enum frame_kind kind = copy->is_dropped ? FRAME_LOST : FRAME_NONE;
  while (kind == FRAME_NONE) kind = interpret(copy, link_receive(copy->link));
  return kind;
}

void channel_check(struct copy *copy) {
  if (!copy->is_dropped) copy->is_dropped = interpret(copy, link_poll(copy->link, 0)) != FRAME_NONE;
}
