package dev.mosey.node.host;

import dev.mosey.node.keeper.Keeper;
import dev.mosey.node.keeper.KeeperWorkload;
import dev.mosey.node.keeper.StartFailure;
import dev.mosey.node.keeper.WorkloadExit;
import dev.mosey.node.keeper.WorkloadListener;
import dev.mosey.node.keeper.WorkloadSpec;
import dev.mosey.node.keeper.WorkloadStream;
import dev.mosey.node.store.BlobStore;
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
  private static final int STARTS = 3;
  private static final double NANOS = 1e9;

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
  public record Written(Blob blob, double seconds) {}

  /**
   * The times measured on the target node.
   *
   * @param carrySeconds to fetch, verify and store the image
   * @param readSeconds to read the image
   * @param startSeconds to start a workload
   */
  public record Taken(double carrySeconds, double readSeconds, double startSeconds) {}

  /** Stores a random image of the given size. */
  public Written write(int bytes) {
    byte[] image = new byte[bytes];
    random.get().nextBytes(image);
    long begin = System.nanoTime();
    Blob blob = blobs.put(image);
    return new Written(blob, since(begin));
  }

  /**
   * Fetches a test image from another node, times the target's steps, and deletes the local copy.
   */
  public Taken take(NodeName from, Blob blob) {
    try {
      long begin = System.nanoTime();
      source.fetch(List.of(from), blob).toCompletableFuture().join();
      double carry = since(begin);
      begin = System.nanoTime();
      blobs.verify(blob.sha256());
      return new Taken(carry, since(begin), start());
    } finally {
      forget(blob);
    }
  }

  /** Deletes a test image. */
  public void forget(Blob blob) {
    blobs.delete(blob.sha256());
  }

  private double start() {
    double[] seconds = new double[STARTS];
    for (int i = 0; i < STARTS; i++) {
      long begin = System.nanoTime();
      CompletableFuture<Long> started = new CompletableFuture<>();
      keeper.spawn(
          WorkloadSpec.of("true").environment(Map.of("PATH", "/usr/bin:/bin")).build(),
          new Starting(started));
      seconds[i] = (started.join() - begin) / NANOS;
    }
    Arrays.sort(seconds);
    return seconds[STARTS / 2];
  }

  private static double since(long begin) {
    return (System.nanoTime() - begin) / NANOS;
  }

  /** Records the time at which a workload starts. */
  private record Starting(CompletableFuture<Long> at) implements WorkloadListener {
    @Override
    public void started(KeeperWorkload body, long pid) {
      at.complete(System.nanoTime());
    }

    @Override
    public void output(KeeperWorkload body, WorkloadStream stream, byte[] bytes) {
      // The test program prints nothing.
    }

    @Override
    public void exited(KeeperWorkload body, WorkloadExit exit) {
      // Only the start is timed.
    }

    @Override
    public void refused(KeeperWorkload body, StartFailure refusal) {
      at.completeExceptionally(
          new IllegalStateException("cannot start the test program: " + refusal));
    }

    @Override
    public void lost(KeeperWorkload body, String reason) {
      at.completeExceptionally(new IllegalStateException("lost the test program: " + reason));
    }

    @Override
    public void leaseLapsed(KeeperWorkload body) {
      // The test program has no lease.
    }
  }
}
