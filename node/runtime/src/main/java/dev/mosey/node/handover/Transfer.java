package dev.mosey.node.handover;

import com.fasterxml.jackson.annotation.JsonInclude;
import java.time.Duration;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/** The progress of work that outlasts a request. Thread-safe. */
public final class Transfer {
  private static final Duration POLL_TIMEOUT = Duration.ofSeconds(10);

  /** The response while a client waits. The sizes are null until they are known. */
  @JsonInclude(JsonInclude.Include.NON_NULL)
  public record View(
      String transfer,
      boolean finished,
      String step,
      @Nullable Long doneBytes,
      @Nullable Long totalBytes) {}

  private final String id = UUID.randomUUID().toString();
  private final boolean needsClient;
  private volatile long polledNanos = System.nanoTime();
  private String step = "waiting for another transfer";
  private @Nullable Long doneBytes;
  private @Nullable Long totalBytes;

  private Transfer(boolean needsClient) {
    this.needsClient = needsClient;
  }

  public static Transfer attended() {
    return new Transfer(/* needsClient= */ true);
  }

  static Transfer unattended() {
    return new Transfer(/* needsClient= */ false);
  }

  public String id() {
    return id;
  }

  /** True if the client has gone, so that the work should stop. */
  public boolean isAbandoned() {
    return needsClient && System.nanoTime() - polledNanos > POLL_TIMEOUT.toNanos();
  }

  public void onPoll() {
    polledNanos = System.nanoTime();
  }

  public synchronized void begin(String newStep) {
    step = newStep;
    doneBytes = null;
    totalBytes = null;
  }

  public synchronized void setBytes(long done, long total) {
    doneBytes = done;
    totalBytes = total;
  }

  public synchronized View view(boolean isFinished) {
    return new View(id, isFinished, step, doneBytes, totalBytes);
  }
}
