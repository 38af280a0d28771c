package dev.mosey.node.host;

import com.fasterxml.jackson.core.type.TypeReference;
import com.fasterxml.jackson.databind.json.JsonMapper;
import dev.mosey.node.store.blob.BlobStore;
import dev.mosey.protocol.job.Blob;
import java.io.IOException;
import java.io.InputStream;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * Reads job environments from blobs and caches the most recently used, since all tasks of an array
 * share one.
 */
final class EnvironmentCache {
  private static final int ENTRIES_MAX = 64;
  private static final JsonMapper JSON = new JsonMapper();
  private static final TypeReference<Map<String, String>> TYPE = new TypeReference<>() {};

  private final BlobStore blobs;
  private final Map<String, Map<String, String>> cache =
      new LinkedHashMap<>(16, 0.75f, true) {
        private static final long serialVersionUID = 1L;

        @Override
        protected boolean removeEldestEntry(Map.Entry<String, Map<String, String>> eldest) {
          return size() > ENTRIES_MAX;
        }
      };

  EnvironmentCache(BlobStore blobs) {
    this.blobs = blobs;
  }

  boolean isCached(Blob blob) {
    synchronized (cache) {
      return cache.containsKey(blob.sha256());
    }
  }

  /**
   * Returns the environment, which is empty for a null blob.
   *
   * @throws IOException if the blob is not a JSON object of strings
   */
  Map<String, String> load(Blob blob) throws IOException {
    if (blob == null) {
      return Map.of();
    }
    synchronized (cache) {
      Map<String, String> cached = cache.get(blob.sha256());
      if (cached != null) {
        return cached;
      }
    }
    Map<String, String> environment;
    try (InputStream in = blobs.open(blob.sha256())) {
      environment = Map.copyOf(JSON.readValue(in, TYPE));
    }
    synchronized (cache) {
      cache.put(blob.sha256(), environment);
    }
    return environment;
  }
}
