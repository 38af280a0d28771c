package dev.mosey.tools.client;

import dev.mosey.protocol.key.KeyDirectory;
import dev.mosey.protocol.key.KeyMaterial;
import dev.mosey.protocol.key.Pass;
import dev.mosey.protocol.key.RunNote;
import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.Caller;
import dev.mosey.tools.json.JsonText;
import dev.mosey.tools.json.JsonValue;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.security.SecureRandom;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocketFactory;
import javax.net.ssl.TrustManager;
import javax.net.ssl.X509TrustManager;

/** The caller's key directory: token, certificate, and which of their nodes run on this machine. */
public final class CallerKeys {
  private static final Duration PAGE_LIFE = Duration.ofDays(7);
  private static final String BOOT_ID = "/proc/sys/kernel/random/boot_id";

  /** {@code mosey-user.CONTENT.SIGNATURE}. */
  private static final int PERSONAL_PARTS = 3;

  /** As the unit {@code mosd.service} has it. */
  private static final KeyDirectory OF_SERVICE = new KeyDirectory(Path.of("/var/lib/mosey/.key"));

  private final Caller caller;
  private final KeyDirectory directory;

  private CallerKeys(Caller caller, Path path) {
    this.caller = caller;
    this.directory = new KeyDirectory(path);
  }

  /** The directory that the option names, or that the environment does, or the usual one. */
  public static CallerKeys of(Caller caller, String option) {
    String set = option != null ? option : caller.variable("MOSEY_KEY_DIR");
    if (set != null) {
      return new CallerKeys(caller, caller.file(set));
    }
    String config = caller.variable("XDG_CONFIG_HOME");
    Path base =
        config != null && config.startsWith("/")
            ? Path.of(config)
            : caller.home().resolve(".config");
    return new CallerKeys(caller, base.resolve("mosey"));
  }

  public KeyDirectory directory() {
    return directory;
  }

  /**
   * The token that goes with requests: the caller's own, or else what the machine's node gives to
   * those whom it knows; null when there is none.
   */
  public String token() {
    String own = ownToken();
    return own != null ? own : Login.of(caller).map(Pass::token).orElse(null);
  }

  /** The same, of a life of some days, for a page that stays open. */
  public String lastingToken() {
    String own = ownToken();
    return own != null ? own : pass(PAGE_LIFE).map(Pass::token).orElse(null);
  }

  /**
   * Who the caller is to the machine's node; empty when no node here is shared by several people.
   */
  public Optional<Pass> pass(Duration life) {
    return Login.lasting(caller, life);
  }

  /** The same for a command, where the caller has no key of a cluster. */
  Optional<Pass> pass() {
    return ownToken() == null ? Login.of(caller) : Optional.empty();
  }

  /** The same when the one before opens nothing any more, or its node is gone. */
  Optional<Pass> anotherPass() {
    return ownToken() == null ? Login.again(caller) : Optional.empty();
  }

  /** That of the environment or the directory, or null. */
  private String ownToken() {
    String set = caller.variable("MOSEY_TOKEN");
    if (set != null) {
      return plain(set, "MOSEY_TOKEN");
    }
    Path file = directory.path().resolve("token");
    try {
      return plain(Files.readString(file), file.toString());
    } catch (NoSuchFileException none) {
      return null;
    } catch (IOException unreadable) {
      throw Failure.refused(
          "cannot read the cluster token in " + file,
          "check the owner and permissions of the key directory");
    }
  }

  private static String plain(String token, String where) {
    String stripped = token.strip();
    if (stripped.isEmpty() || stripped.chars().anyMatch(c -> c <= ' ' || c > '~')) {
      throw Failure.refused(
          "the token in " + where + " is corrupt", "run 'moskey join' to replace it");
    }
    return stripped;
  }

  /**
   * The whole key: the caller's own, or for root that of the machine's shared node.
   *
   * @throws Failure when there is none, or it is damaged
   */
  public KeyMaterial material() {
    try {
      return inUse().read().orElseThrow(this::noKey);
    } catch (IOException damaged) {
      throw Failure.refused(damaged.getMessage(), null);
    }
  }

  /** Where {@link #material} is. */
  public KeyDirectory inUse() {
    return pass().isPresent() ? OF_SERVICE : directory;
  }

  private Failure noKey() {
    return pass().isPresent()
        ? Failure.refused(
            "only root can read the key of a multi-user cluster",
            "run the command with sudo, or set MOSEY_KEY_DIR if the key is not in "
                + OF_SERVICE.path())
        : Failure.refused(
            "no cluster key in " + directory.path(),
            "run 'mosixd start' to create a cluster, or 'moskey join' to join one");
  }

  /** Whether a node of this machine that several people share has this key. */
  public boolean isShared(KeyMaterial key) {
    return Login.of(caller)
        .filter(pass -> digest(key.certificate()).equals(certificate(pass.token())))
        .isPresent();
  }

  /** The caller's nodes that run on this machine, by name. */
  public List<RunNote> running() {
    List<RunNote> notes = new ArrayList<>();
    if (!Files.isDirectory(directory.run())) {
      return notes;
    }
    try (DirectoryStream<Path> files = Files.newDirectoryStream(directory.run(), "*.json")) {
      String boot = bootId();
      for (Path file : files) {
        RunNote note = read(file);
        // Whether that process is still the same one is found out by talking to it.
        if (note != null && boot.equals(note.bootId()) && Files.exists(process(note))) {
          notes.add(note);
        }
      }
    } catch (IOException unreadable) {
      return List.of();
    }
    notes.sort(Comparator.comparing(RunNote::name));
    return notes;
  }

  private static Path process(RunNote note) {
    return Path.of("/proc/" + note.pid());
  }

  private static RunNote read(Path file) {
    try {
      return note(Files.readString(file));
    } catch (IOException gone) {
      return null;
    }
  }

  /** A note as a running node leaves it; null when it is none. */
  public static RunNote note(String json) {
    try {
      JsonValue note = JsonText.parse(json);
      return new RunNote(
          note.text("name", ""),
          (long) note.number("pid"),
          (long) note.number("started_at_millis"),
          note.text("boot_id", ""),
          note.text("url", ""),
          note.text("here"));
    } catch (IllegalArgumentException notANote) {
      return null;
    }
  }

  /** Which start of the machine this is. */
  public static String bootId() throws IOException {
    return Files.readString(Path.of(BOOT_ID)).strip();
  }

  /** Whether nodes of this cluster may show this certificate now: its key may have been changed. */
  private boolean isAccepted(X509Certificate shown, String named) throws CertificateException {
    byte[] certificate = shown.getEncoded();
    if (named != null) {
      return named.equals(digest(certificate));
    }
    try {
      return directory.accepted().stream()
          .anyMatch(key -> Arrays.equals(certificate, key.certificate()));
    } catch (IOException damaged) {
      throw new CertificateException(damaged.getMessage(), damaged);
    }
  }

  private static String digest(byte[] certificate) {
    try {
      return HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(certificate));
    } catch (NoSuchAlgorithmException missing) {
      throw new IllegalStateException(missing);
    }
  }

  /** The certificate's digest that stands in a token of somebody's own; null in any other. */
  static String certificate(String token) {
    String[] parts = token == null ? new String[0] : token.split("\\.");
    if (parts.length != PERSONAL_PARTS) {
      return null;
    }
    try {
      byte[] content = Base64.getUrlDecoder().decode(parts[1]);
      return JsonText.parse(new String(content, StandardCharsets.UTF_8)).text("certificate");
    } catch (IllegalArgumentException damaged) {
      return null;
    }
  }

  /** Speaks TLS with nodes that show this cluster's certificate, and with no others. */
  SSLSocketFactory tls() {
    String named = certificate(token());
    if (named == null) {
      material(); // says what is wrong with it, if anything is
    }
    X509TrustManager pinned =
        new X509TrustManager() {
          @Override
          public void checkClientTrusted(X509Certificate[] chain, String method)
              throws CertificateException {
            throw new CertificateException("client certificates are not accepted");
          }

          @Override
          public void checkServerTrusted(X509Certificate[] chain, String method)
              throws CertificateException {
            if (!isAccepted(chain[0], named)) {
              throw new CertificateException("the node has a different cluster key");
            }
          }

          @Override
          public X509Certificate[] getAcceptedIssuers() {
            return new X509Certificate[0];
          }
        };
    try {
      SSLContext context = SSLContext.getInstance("TLS");
      context.init(null, new TrustManager[] {pinned}, new SecureRandom());
      return context.getSocketFactory();
    } catch (GeneralSecurityException missing) {
      throw new IllegalStateException("this JDK has no TLS", missing);
    }
  }
}
