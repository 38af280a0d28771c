package dev.mosey.node.home.journal;

import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.BooksReply;
import org.apache.pekko.actor.typed.ActorRef;

/**
 * A command that waits for the next batch.
 *
 * @param replyTo the recipient of the reply, or null if no reply is expected
 */
public record BatchItem(BooksCommand command, ActorRef<BooksReply> replyTo) {
  private static final long BASE_BYTES = 1024;

  public static BatchItem withoutReply(BooksCommand command) {
    return new BatchItem(command, /* replyTo= */ null);
  }

  /** Returns the approximate size of the command in memory and in a journal record. */
  long estimatedBytes() {
    return command instanceof BooksCommand.Submit submit && submit.spec() != null
        ? BASE_BYTES + submit.spec().command().stream().mapToLong(String::length).sum()
        : BASE_BYTES;
  }
}
