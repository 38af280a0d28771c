package dev.mosey.node.home.journal;

import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.BooksReply;
import dev.mosey.protocol.job.JobSpec;
import org.apache.pekko.actor.typed.ActorRef;

/**
 * A command that waits for the next batch.
 *
 * @param replyTo the recipient of the reply, or null if no reply is expected
 */
public record BatchItem(BooksCommand command, ActorRef<BooksReply> replyTo) {
  private static final long BASE_BYTES = 1024;

  /** The size of one node name or index range. */
  private static final long ENTRY_BYTES = 32;

  public static BatchItem withoutReply(BooksCommand command) {
    return new BatchItem(command, /* replyTo= */ null);
  }

  /** Returns the approximate size of the command in memory and in a journal record. */
  long estimatedBytes() {
    JobSpec spec =
        switch (command) {
          case BooksCommand.Submit submit -> submit.spec();
          case BooksCommand.Update update -> update.spec();
          case BooksCommand.Retry retry when retry.update() != null -> retry.update().spec();
          case BooksCommand other -> null;
        };
    if (spec == null) {
      return BASE_BYTES;
    }
    int entries =
        spec.on().size()
            + spec.not().size()
            + (spec.array() == null ? 0 : spec.array().ranges().size());
    return BASE_BYTES
        + entries * ENTRY_BYTES
        + spec.command().stream().mapToLong(String::length).sum();
  }
}
