import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.ZoneOffset;
import java.util.Comparator;
import java.util.List;
import java.util.zip.CRC32;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import java.util.zip.ZipOutputStream;

/**
 * Rewrites all jars under a directory without compression. The enclosing archive then compresses
 * them together, which halves its size. Entries get a fixed timestamp and order, so that the build
 * is reproducible.
 *
 * <p>{@code java StoreJars.java DIRECTORY SECONDS-SINCE-1970}
 */
public final class StoreJars {
  private StoreJars() {}

  /** Rewrites the jars under {@code args[0]}. */
  public static void main(String[] args) throws IOException {
    LocalDateTime time =
        LocalDateTime.ofInstant(Instant.ofEpochSecond(Long.parseLong(args[1])), ZoneOffset.UTC);
    List<Path> jars;
    try (var files = Files.walk(Path.of(args[0]))) {
      jars = files.filter(file -> file.toString().endsWith(".jar")).toList();
    }
    for (Path jar : jars) {
      rewrite(jar, time);
    }
  }

  private static void rewrite(Path jar, LocalDateTime time) throws IOException {
    Path tempFile = jar.resolveSibling(jar.getFileName() + ".new");
    try (ZipFile source = new ZipFile(jar.toFile());
        ZipOutputStream out = new ZipOutputStream(Files.newOutputStream(tempFile))) {
      out.setMethod(ZipOutputStream.STORED);
      // Some jar readers expect the META-INF entries first.
      Comparator<ZipEntry> order =
          Comparator.comparing((ZipEntry entry) -> !entry.getName().startsWith("META-INF/"))
              .thenComparing(ZipEntry::getName);
      for (ZipEntry entry : source.stream().sorted(order).toList()) {
        byte[] bytes = source.getInputStream(entry).readAllBytes();
        CRC32 checksum = new CRC32();
        checksum.update(bytes);
        ZipEntry storedEntry = new ZipEntry(entry.getName());
        storedEntry.setTimeLocal(time);
        storedEntry.setSize(bytes.length);
        storedEntry.setCrc(checksum.getValue());
        out.putNextEntry(storedEntry);
        out.write(bytes);
      }
    }
    Files.move(tempFile, jar, StandardCopyOption.REPLACE_EXISTING);
  }
}
