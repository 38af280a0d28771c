package dev.mosey.node.stream;

import dev.mosey.node.store.disk.StoreException;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Blob;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A local pre-copy of a base image. To obtain a newer image, only the {@link BlockDelta} is
 * transferred and applied to this file. The copy may be incomplete or even corrupt, because the
 * result is verified.
 */
public final class BaseCopy implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(BaseCopy.class);

  /** Opens the base image for reading. */
  interface StreamOpener {
    InputStream open() throws IOException;
  }

  private final NodeName sourceNode;
  private final Blob base;
  private final Path file;
  private final CompletableFuture<Long> finalLength = new CompletableFuture<>();
  private final CompletableFuture<Path> completion = new CompletableFuture<>();
  private volatile boolean isStopped;

  BaseCopy(NodeName sourceNode, Blob base, Path file) {
    this.sourceNode = sourceNode;
    this.base = base;
    this.file = file;
  }

  /** Returns the node that has the base image and will have the newer one. */
  NodeName sourceNode() {
    return sourceNode;
  }

  /** Returns the blob being copied. */
  public Blob base() {
    return base;
  }

  Path file() {
    return file;
  }

  /** Completes when the transfer stops: with the file, or with null if the copy is incomplete. */
  public CompletionStage<Path> completion() {
    return completion.copy();
  }

  /** Copies the base image to the file. Blocks. */
  void transfer(StreamOpener opener) {
    long copiedBytes = 0;
    try (FileChannel out =
        FileChannel.open(file, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE)) {
      try (InputStream in = opener.open()) {
        byte[] chunk = new byte[BlockDelta.BLOCK_BYTES];
        for (int count = in.read(chunk); count >= 0 && !isStopped; count = in.read(chunk)) {
          ByteBuffer bytes = ByteBuffer.wrap(chunk, 0, count);
          while (bytes.hasRemaining()) {
            out.write(bytes);
          }
          copiedBytes += count;
        }
      } finally {
        finalLength.complete(copiedBytes);
      }
      // Sync before the downtime starts, so that only the delta has to be synced then.
      if (!isStopped) {
        out.force(false);
      }
    } catch (IOException | StoreException e) {
      LOG.debug("event=base-incomplete bytes={} of={}", copiedBytes, base.bytes(), e);
    } finally {
      finalLength.complete(copiedBytes);
      completion.complete(copiedBytes == base.bytes() ? file : null);
    }
  }

  /** Stops the transfer after the current block, and returns the number of bytes copied. */
  long stop() {
    isStopped = true;
    return finalLength.join();
  }

  /** Stops the transfer and deletes the file. */
  @Override
  public void close() {
    isStopped = true;
    completion.thenRun(() -> {
      try {
        Files.deleteIfExists(file);
      } catch (IOException e) {
        LOG.debug("event=base-not-deleted path={}", file, e);
      }
    });
  }
}
