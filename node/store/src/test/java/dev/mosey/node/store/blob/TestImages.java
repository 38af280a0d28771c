package dev.mosey.node.store.blob;

import dev.mosey.protocol.image.DirectoryImage;
import dev.mosey.protocol.job.Blob;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;

/** Creates incremental images for tests. */
public final class TestImages {
  private TestImages() {}

  /** Stores a small image that builds on the base. */
  public static Blob putIncrement(BlobStore store, Path scratch, Blob base) throws IOException {
    Path image = Files.createTempDirectory(scratch, "image");
    Files.write(image.resolve(DirectoryImage.OLDER), DirectoryImage.older(base));
    Files.write(image.resolve("changed"), new byte[8_192]);
    try (InputStream in = DirectoryImage.pack(image, DirectoryImage.Bounds.ANY)) {
      return store.put(in);
    }
  }
}
