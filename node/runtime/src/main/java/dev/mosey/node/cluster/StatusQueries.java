package dev.mosey.node.cluster;

import java.util.function.Supplier;
import org.apache.pekko.actor.typed.ActorRef;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Answers read-only queries inside an actor. An exception there would otherwise end the node. */
public final class StatusQueries {
  private static final Logger LOG = LoggerFactory.getLogger(StatusQueries.class);

  private StatusQueries() {}

  /** Replies with the query's result. A failure is logged and gets no reply. */
  public static <T> void answer(ActorRef<T> replyTo, Supplier<T> query) {
    try {
      replyTo.tell(query.get());
    } catch (RuntimeException | StackOverflowError e) {
      LOG.error("event=read-failed", e);
    }
  }
}
