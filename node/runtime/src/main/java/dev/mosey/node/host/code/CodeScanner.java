package dev.mosey.node.host.code;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.mosey.node.user.UserPath;
import dev.mosey.node.user.Users;
import dev.mosey.policy.eligibility.ScannedFile;
import dev.mosey.policy.eligibility.ScannedFile.Symbol;
import dev.mosey.protocol.id.Sha256;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.Arrays;
import java.util.Collections;
import java.util.EnumSet;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decodes programs and libraries for all jobs of a node, and caches the results by content. All
 * methods are thread-safe and block on the file's disk or mount.
 */
final class CodeScanner {
  private static final Logger LOG = LoggerFactory.getLogger(CodeScanner.class);
  private static final int CHUNK_BYTES = 1 << 20;
  private static final int CACHED_FILES_MAX = 8192;
  private static final int THREADS_PER_USER = 3;
  private static final int SYMBOL_LENGTH_MAX = 64;
  private static final ScannedFile UNKNOWN_FORMAT = new ScannedFile("", ~0L, Set.of());

  /**
   * One version of a file.
   *
   * @param user the user who sees it, since a private mount can claim any status
   * @param status the device, inode, size and times
   */
  record Version(@Nullable String user, Map<String, Object> status) {}

  private final Users users;
  private final Map<Version, CompletableFuture<ScannedFile>> byVersion = newCache();
  private final Map<String, Long> featuresByDigest = newCache();

  /** Limits scans to one core. It is not held during reads, which can hang. */
  private final ReentrantLock cpu = new ReentrantLock(/* fair= */ true);

  private final Map<String, Executor> threads = new ConcurrentHashMap<>();

  CodeScanner(Users users) {
    this.users = users;
  }

  Users users() {
    return users;
  }

  private static <K, V> Map<K, V> newCache() {
    return Collections.synchronizedMap(
        new LinkedHashMap<>(16, 0.75f, /* accessOrder= */ true) {
          @Override
          protected boolean removeEldestEntry(Map.Entry<K, V> eldest) {
            return size() > CACHED_FILES_MAX;
          }
        });
  }

  /** Returns the version of a regular file, or empty if the path no longer leads to this inode. */
  Optional<Version> identify(@Nullable String user, Path file, long inode) {
    try {
      Map<String, Object> status =
          users.callAs(
              user,
              () ->
                  Files.readAttributes(
                      UserPath.of(file), "unix:dev,ino,size,lastModifiedTime,ctime,isRegularFile"));
      return Long.valueOf(inode).equals(status.get("ino"))
              && Boolean.TRUE.equals(status.get("isRegularFile"))
          ? Optional.of(new Version(user, status))
          : Optional.empty();
    } catch (IOException e) {
      return Optional.empty();
    }
  }

  /** Returns the result of an earlier scan, without any I/O. */
  Optional<ScannedFile> cached(Version version) {
    CompletableFuture<ScannedFile> scan = byVersion.get(version);
    return scan == null || !scan.isDone() || scan.isCompletedExceptionally()
        ? Optional.empty()
        : Optional.of(scan.join());
  }

  /** Scans the file unless it is cached. Returns empty if it is unreadable. */
  Optional<ScannedFile> scan(Version version, Path file) {
    CompletableFuture<ScannedFile> scan =
        byVersion.compute(
            version,
            (_, earlier) ->
                earlier == null || earlier.isCompletedExceptionally()
                    ? startScan(version, file)
                    : earlier);
    return scan.thenApply(Optional::of).exceptionally(_ -> Optional.empty()).join();
  }

  private CompletableFuture<ScannedFile> startScan(Version version, Path file) {
    CompletableFuture<ScannedFile> result = new CompletableFuture<>();
    threads
        .computeIfAbsent(String.valueOf(version.user()), _ -> newThreads())
        .execute(() -> {
          try {
            result.complete(read(version, file));
          } catch (IOException | RuntimeException e) {
            LOG.debug("event=code-not-scanned file=\"{}\" reason=\"{}\"", file, e.toString());
            result.completeExceptionally(e);
          }
        });
    return result;
  }

  /** Virtual threads are not preempted, so a scan on one would delay the node's other work. */
  private static Executor newThreads() {
    ThreadPoolExecutor executor =
        new ThreadPoolExecutor(
            THREADS_PER_USER,
            THREADS_PER_USER,
            1,
            TimeUnit.MINUTES,
            new LinkedBlockingQueue<>(),
            Thread.ofPlatform().daemon().name("code-scan-", 1).factory());
    executor.allowCoreThreadTimeOut(true);
    return executor;
  }

  private ScannedFile read(Version version, Path file) throws IOException {
    String user = version.user();
    ScannedFile result;
    try (FileChannel channel = users.callAs(user, () -> FileChannel.open(UserPath.of(file)))) {
      ElfFile.Reader reader =
          (buffer, position) -> users.callAs(user, () -> channel.read(buffer, position));
      result = decode(ElfFile.read(reader, channel.size()), reader);
    } catch (ElfFile.InvalidException e) {
      result = UNKNOWN_FORMAT;
    }
    long inode = (long) version.status().getOrDefault("ino", 0L);
    if (!identify(user, file, inode).equals(Optional.of(version))) {
      throw new IOException("the file has changed");
    }
    return result;
  }

  private ScannedFile decode(ElfFile elf, ElfFile.Reader reader) throws IOException {
    Long features = featuresByDigest.get(digest(elf, reader, /* decoder= */ null));
    if (features == null) {
      InstructionDecoder decoder = new InstructionDecoder();
      // The file may have changed since the first pass, so the key comes from the decoded bytes.
      String digest = digest(elf, reader, decoder);
      features = decoder.features();
      featuresByDigest.put(digest, features);
    }
    return new ScannedFile(elf.soname(), features, findSymbols(elf.strings(), reader));
  }

  private static Set<Symbol> findSymbols(ElfFile.Range strings, ElfFile.Reader reader)
      throws IOException {
    Set<Symbol> symbols = EnumSet.noneOf(Symbol.class);
    for (long start = 0; start < strings.size(); start += CHUNK_BYTES - SYMBOL_LENGTH_MAX) {
      long size = Math.min(CHUNK_BYTES, strings.size() - start);
      String text =
          new String(reader.readFully(strings.offset() + start, size).array(), ISO_8859_1);
      Arrays.stream(Symbol.values()).filter(symbol -> symbol.isIn(text)).forEach(symbols::add);
    }
    return symbols;
  }

  /** Hashes the code, and passes it to the decoder, if any. */
  private String digest(ElfFile elf, ElfFile.Reader reader, @Nullable InstructionDecoder decoder)
      throws IOException {
    MessageDigest digest = Sha256.newDigest();
    digest.update(elf.code().toString().getBytes(ISO_8859_1));
    for (ElfFile.Range range : elf.code()) {
      long hashed = 0;
      for (long start = 0; hashed < range.size(); ) {
        long size = Math.min(CHUNK_BYTES, range.size() - start);
        byte[] chunk = reader.readFully(range.offset() + start, size).array();
        int overlap = (int) (hashed - start);
        hashed = start + size;
        cpu.lock();
        try {
          digest.update(chunk, overlap, chunk.length - overlap);
          start += decoder == null ? size : decoder.decode(chunk, hashed == range.size());
        } finally {
          cpu.unlock();
        }
      }
    }
    return HexFormat.of().formatHex(digest.digest());
  }
}
