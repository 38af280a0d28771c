package dev.mosey.node.host;

import dev.mosey.node.store.blob.BlobStore;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.node.stream.BlobSource;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.JobSpec;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.attribute.FileTime;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Fetches and verifies the blobs that guests need. Thread-safe; the methods use the disk. */
final class GuestBlobs {
  private static final Logger LOG = LoggerFactory.getLogger(GuestBlobs.class);

  private static final int VERIFIED_ENTRIES_MAX = 1_000;

  /**
   * Images that were verified while being fetched, and need no second check before their first use.
   */
  private final Set<String> freshImages = ConcurrentHashMap.newKeySet();

  /** The verified job blobs, each with its file's modification time at verification. */
  private final Map<String, FileTime> verifiedBlobs = new ConcurrentHashMap<>();

  private final BlobStore store;
  private final BlobSource source;

  GuestBlobs(BlobStore store, BlobSource source) {
    this.store = store;
    this.source = source;
  }

  List<Blob> missingBlobs(JobSpec spec) {
    return spec.blobs().stream().filter(blob -> !store.has(blob.sha256())).toList();
  }

  CompletableFuture<Void> fetchAll(NodeName sourceNode, List<Blob> blobs) {
    return CompletableFuture.allOf(
        blobs.stream()
            .map(blob -> source.fetch(List.of(sourceNode), blob).thenAccept(this::markVerified))
            .map(CompletionStage::toCompletableFuture)
            .toArray(CompletableFuture[]::new));
  }

  /**
   * Verifies a local blob on first use and whenever its file has changed. A corrupt blob is
   * deleted, so that it can be fetched again from the home.
   */
  void verifyIfChanged(Blob blob) {
    FileTime verifiedTime = verifiedBlobs.get(blob.sha256());
    if (!store.has(blob.sha256())
        || verifiedTime != null && verifiedTime.equals(modifiedTime(blob))) {
      return;
    }
    try {
      verifyAlone(blob);
      markVerified(blob);
    } catch (StoreException e) {
      if (store.has(blob.sha256())) {
        throw e;
      }
    }
  }

  private void markVerified(Blob blob) {
    if (verifiedBlobs.size() >= VERIFIED_ENTRIES_MAX) {
      verifiedBlobs.clear();
    }
    FileTime modifiedTime = modifiedTime(blob);
    if (modifiedTime != null) {
      verifiedBlobs.put(blob.sha256(), modifiedTime);
    }
  }

  private FileTime modifiedTime(Blob blob) {
    try {
      return Files.getLastModifiedTime(store.path(blob.sha256()));
    } catch (IOException e) {
      return null;
    }
  }

  /**
   * Verifies a local blob and its base images. A corrupt blob is deleted before the exception is
   * rethrown.
   */
  void verify(Blob blob) {
    store.chainOf(blob).forEach(this::verifyAlone);
  }

  /** Replaces those bases of a fetched image that were already here, and are corrupt. */
  CompletionStage<Blob> repairBases(NodeName sourceNode, Blob image) {
    List<Blob> chain = store.chainOf(image);
    chain.subList(1, chain.size()).forEach(this::verifyIfChanged);
    return source.fetch(List.of(sourceNode), image);
  }

  private void verifyAlone(Blob blob) {
    try {
      store.verify(blob.sha256());
    } catch (StoreException e) {
      if (e.kind() == StoreException.Kind.CORRUPT) {
        LOG.warn("event=blob-damaged reason=\"{}\"", e.getMessage());
        store.delete(blob.sha256());
      }
      throw e;
    }
  }

  Blob markFresh(Blob blob) {
    if (freshImages.size() >= VERIFIED_ENTRIES_MAX) {
      freshImages.clear();
    }
    freshImages.add(blob.sha256());
    return blob;
  }

  /** True once for an image that has just been fetched. */
  boolean takeFresh(Blob image) {
    return freshImages.remove(image.sha256());
  }
}
