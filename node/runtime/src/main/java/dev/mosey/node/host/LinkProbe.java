package dev.mosey.node.host;

import dev.mosey.node.keeper.Keeper;
import dev.mosey.node.keeper.KeeperWorkload;
import dev.mosey.node.keeper.StartFailure;
import dev.mosey.node.keeper.WorkloadExit;
import dev.mosey.node.keeper.WorkloadListener;
import dev.mosey.node.keeper.WorkloadSpec;
import dev.mosey.node.keeper.WorkloadStream;
import dev.mosey.node.store.blob.BlobStore;
import dev.mosey.node.stream.BlobSource;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Blob;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;

/**
 * Times the steps of a migration with a synthetic image: storing it, fetching it from another node,
 * reading it, and starting a trivial workload. All methods block.
 */
public final class LinkProbe {
  private static final int START_SAMPLES = 3;
  private static final double NANOS_PER_SECOND = 1e9;

  private final BlobStore blobs;
  private final BlobSource source;
  private final Keeper keeper;
  private final Supplier<RandomGenerator> random;

  /**
   * Creates a probe.
   *
   * @param blobs the local blob store
   * @param source fetches blobs from other nodes
   * @param keeper starts the test workloads
   * @param random generates image contents, so that every image is unique
   */
  public LinkProbe(
      BlobStore blobs, BlobSource source, Keeper keeper, Supplier<RandomGenerator> random) {
    this.blobs = blobs;
    this.source = source;
    this.keeper = keeper;
    this.random = random;
  }

  /** A stored test image and the time taken to store it. */
  public record WriteTiming(Blob blob, double seconds) {}

  /**
   * The times measured on the target node.
   *
   * @param carrySeconds to fetch, verify and store the image
   * @param readSeconds to read the image
   * @param startSeconds to start a workload
   */
  public record FetchTiming(double carrySeconds, double readSeconds, double startSeconds) {}

  /** Stores a random image of the given size. */
  public WriteTiming measureWrite(int bytes) {
    byte[] image = new byte[bytes];
    random.get().nextBytes(image);
    long startNanos = System.nanoTime();
    Blob blob = blobs.put(image);
    return new WriteTiming(blob, secondsSince(startNanos));
  }

  /**
   * Fetches a test image from another node, times the target's steps, and deletes the local copy.
   */
  public FetchTiming measureFetch(NodeName sourceNode, Blob blob) {
    try {
      long startNanos = System.nanoTime();
      source.fetch(List.of(sourceNode), blob).toCompletableFuture().join();
      double transferSeconds = secondsSince(startNanos);
      startNanos = System.nanoTime();
      blobs.verify(blob.sha256());
      return new FetchTiming(transferSeconds, secondsSince(startNanos), medianStartSeconds());
    } finally {
      delete(blob);
    }
  }

  /** Deletes a test image. */
  public void delete(Blob blob) {
    blobs.delete(blob.sha256());
  }

  private double medianStartSeconds() {
    double[] seconds = new double[START_SAMPLES];
    for (int i = 0; i < START_SAMPLES; i++) {
      long startNanos = System.nanoTime();
      CompletableFuture<Long> startedAtNanos = new CompletableFuture<>();
      keeper.spawn(
          WorkloadSpec.of("true").environment(Map.of("PATH", "/usr/bin:/bin")).build(),
          new StartListener(startedAtNanos));
      seconds[i] = (startedAtNanos.join() - startNanos) / NANOS_PER_SECOND;
    }
    Arrays.sort(seconds);
    return seconds[START_SAMPLES / 2];
  }

  private static double secondsSince(long startNanos) {
    return (System.nanoTime() - startNanos) / NANOS_PER_SECOND;
  }

  /** Records the time at which a workload starts. */
  private record StartListener(CompletableFuture<Long> startedAtNanos) implements WorkloadListener {
    @Override
    public void onStarted(KeeperWorkload workload, long pid) {
      startedAtNanos.complete(System.nanoTime());
    }

    @Override
    public void onOutput(KeeperWorkload workload, WorkloadStream stream, byte[] bytes) {
      // The test program prints nothing.
    }

    @Override
    public void onExited(KeeperWorkload workload, WorkloadExit exit) {
      // Only the start is timed.
    }

    @Override
    public void onRefused(KeeperWorkload workload, StartFailure failure) {
      startedAtNanos.completeExceptionally(
          new IllegalStateException("cannot start the test program: " + failure));
    }

    @Override
    public void onLost(KeeperWorkload workload, String reason) {
      startedAtNanos.completeExceptionally(
          new IllegalStateException("lost the test program: " + reason));
    }

    @Override
    public void onLeaseExpired(KeeperWorkload workload) {
      // The test program has no lease.
    }
  }
}
