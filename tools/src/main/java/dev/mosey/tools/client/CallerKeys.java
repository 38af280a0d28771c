package dev.mosey.tools.client;

import dev.mosey.protocol.attach.TcpSocket;
import dev.mosey.protocol.id.Sha256;
import dev.mosey.protocol.key.KeyDirectory;
import dev.mosey.protocol.key.KeyMaterial;
import dev.mosey.protocol.key.Pass;
import dev.mosey.protocol.key.RunNote;
import dev.mosey.protocol.key.SystemService;
import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.caller.Caller;
import dev.mosey.tools.json.JsonText;
import dev.mosey.tools.json.JsonValue;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.SecureRandom;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocketFactory;
import javax.net.ssl.TrustManager;
import javax.net.ssl.X509TrustManager;

/**
 * Reads the caller's key directory: the token, the certificate and the run files of local nodes.
 */
public final class CallerKeys {
  private static final Duration PAGE_TOKEN_LIFETIME = Duration.ofDays(7);
  private static final String BOOT_ID_FILE = "/proc/sys/kernel/random/boot_id";

  /** A personal token has the form {@code mosey-user.CONTENT.SIGNATURE}. */
  private static final int PERSONAL_TOKEN_PARTS = 3;

  /** The key directory configured in {@code mosd.service}. */
  private static final KeyDirectory SERVICE_DIRECTORY =
      new KeyDirectory(SystemService.KEY_DIRECTORY);

  private final Caller caller;
  private final boolean isExplicit;
  private final boolean isFromOption;
  private volatile KeyDirectory directory;

  /** True if the key in the directory belongs to personal nodes that are not running. */
  private volatile boolean isOwnKeyIgnored;

  private CallerKeys(Caller caller, Path path, String option) {
    this.isFromOption = option != null;
    this.isExplicit = isFromOption || caller.variable("MOSEY_KEY_DIR") != null;
    this.caller = caller;
    this.directory = new KeyDirectory(path);
  }

  /** Uses the directory from the option, then {@code MOSEY_KEY_DIR}, then the default location. */
  public static CallerKeys of(Caller caller, String option) {
    String configuredPath = option != null ? option : caller.variable("MOSEY_KEY_DIR");
    if (configuredPath != null) {
      return new CallerKeys(caller, caller.resolveFile(configuredPath), option);
    }
    String configHome = caller.variable("XDG_CONFIG_HOME");
    Path base =
        configHome != null && configHome.startsWith("/")
            ? Path.of(configHome)
            : caller.home().resolve(".config");
    return new CallerKeys(caller, base.resolve("mosey"), option);
  }

  public KeyDirectory directory() {
    return directory;
  }

  /**
   * Switches to the system service's key directory if the caller is root and has no personal nodes.
   *
   * @return whether the command acts on the service
   */
  public boolean selectService() {
    if (!isExplicit && SystemService.isDefaultFor(caller.environment())) {
      directory = SERVICE_DIRECTORY;
    }
    return isService();
  }

  /** True if these are the system service's keys. */
  public boolean isService() {
    return directory.equals(SERVICE_DIRECTORY) && SystemService.isInstalled();
  }

  /** Selects the credentials for this machine's service. Call if the caller runs no node here. */
  void fallBackToService() {
    if (isExplicit || caller.variable("MOSEY_TOKEN") != null) {
      return;
    }
    if (Login.of(caller).isEmpty()) {
      selectService();
      return;
    }
    try {
      isOwnKeyIgnored = directory.read().filter(key -> !isMultiUserKey(key)).isPresent();
    } catch (IOException unusableKey) {
      isOwnKeyIgnored = true;
    }
  }

  /**
   * Returns the token for requests: the configured one, otherwise one issued by the local
   * multi-user node, otherwise null.
   */
  public String token() {
    String token = configuredToken();
    return token != null ? token : Login.of(caller).map(Pass::token).orElse(null);
  }

  /**
   * Like {@link #token}, but an issued token is valid for several days, for use by the web page.
   */
  public String longLivedToken() {
    String token = configuredToken();
    return token != null ? token : login(PAGE_TOKEN_LIFETIME).map(Pass::token).orElse(null);
  }

  /** Logs in to the local multi-user node. Returns empty if there is no such node. */
  public Optional<Pass> login(Duration lifetime) {
    return Login.withLifetime(caller, lifetime);
  }

  /** Logs in for one command, unless the caller has a configured token. */
  Optional<Pass> login() {
    return configuredToken() == null ? Login.of(caller) : Optional.empty();
  }

  /** Logs in again after the previous token was rejected or its node became unreachable. */
  Optional<Pass> loginAgain() {
    return configuredToken() == null ? Login.renew(caller) : Optional.empty();
  }

  /** True while the caller should wait for a planned restart of this local node. */
  boolean isRestarting(String node, boolean isMultiUserNode) {
    return isMultiUserNode
        ? Login.isRestarting(caller)
        : PlannedRestart.isAwaited(caller, directory.restartingFile(node));
  }

  /** True if the caller waits for another machine's node. A person is told so once. */
  boolean awaitsRestartOf(String node, boolean isFirstWait) {
    boolean waits = caller.variable("MOSEY_TIMEOUT") == null;
    if (waits && isFirstWait && caller.terminal().err()) {
      caller.err().println("waiting for " + node + " to restart");
      caller.err().flush();
    }
    return waits;
  }

  /** Returns the token from the environment or the key directory, or null. */
  private String configuredToken() {
    String environmentToken = caller.variable("MOSEY_TOKEN");
    if (environmentToken != null) {
      return validateToken(environmentToken, "MOSEY_TOKEN");
    }
    if (isOwnKeyIgnored) {
      return null;
    }
    Path file = directory.path().resolve("token");
    try {
      if (directory.equals(SERVICE_DIRECTORY)) {
        // Jobs of a single-user service can write here, and must not make root send another file.
        try (InputStream in = Files.newInputStream(file, LinkOption.NOFOLLOW_LINKS)) {
          return validateToken(
              new String(in.readAllBytes(), StandardCharsets.UTF_8), file.toString());
        }
      }
      return validateToken(Files.readString(file), file.toString());
    } catch (NoSuchFileException e) {
      return null;
    } catch (IOException e) {
      throw Failure.refused(
          "cannot read the cluster token in " + file,
          "check the owner and permissions of the key directory");
    }
  }

  private static String validateToken(String token, String source) {
    String stripped = token.strip();
    if (stripped.isEmpty() || stripped.chars().anyMatch(c -> c <= ' ' || c > '~')) {
      throw Failure.refused(
          "the token in " + source + " is corrupt", "run 'moskey join' to replace it");
    }
    return stripped;
  }

  /**
   * Returns the caller's cluster key or, for root, the key of the local multi-user node.
   *
   * @throws Failure if the key is missing or corrupt
   */
  public KeyMaterial material() {
    try {
      return effectiveDirectory().read().orElseThrow(this::missingKeyFailure);
    } catch (IOException e) {
      throw Failure.refused(e.getMessage(), /* hint= */ null);
    }
  }

  /** Returns the directory that {@link #material} reads. */
  public KeyDirectory effectiveDirectory() {
    return login().isPresent() ? SERVICE_DIRECTORY : directory;
  }

  private Failure missingKeyFailure() {
    return login().isPresent()
        ? Failure.refused(
            "only root can read the key of a multi-user cluster",
            "run the command with sudo, or set MOSEY_KEY_DIR if the key is not in "
                + SERVICE_DIRECTORY.path())
        : Failure.refused(
            "no cluster key in " + directory.path(),
            "run 'mosixd start' to create a cluster, or 'moskey join' to join one");
  }

  /** True if a local multi-user node accepts the caller. */
  public boolean hasMultiUserNode() {
    try {
      return Login.of(caller).isPresent();
    } catch (Failure refusal) {
      return false;
    }
  }

  /** True if a local multi-user node uses this key. */
  public boolean isMultiUserKey(KeyMaterial key) {
    return Login.of(caller)
        .filter(credential ->
            Sha256.hex(key.certificate()).equals(certificateDigest(credential.token())))
        .isPresent();
  }

  /** Returns the caller's nodes that are running on this machine, sorted by name. */
  public List<RunNote> runningNodes() {
    // A reused PID is detected later, when the node is contacted.
    return notesOfThisBoot(directory).stream()
        .filter(note -> Files.exists(Path.of("/proc/" + note.pid())) || EnclosingJob.isLive())
        .toList();
  }

  /** Like {@link #runningNodes}, but also finds nodes outside the caller's PID namespace. */
  List<RunNote> reachableNodes() {
    List<RunNote> visible = runningNodes();
    return visible.isEmpty()
        ? notesOfThisBoot(directory).stream().filter(CallerKeys::listensAsCaller).toList()
        : visible;
  }

  /** Another user may have taken a dead node's port, and must not get the token. */
  private static boolean listensAsCaller(RunNote note) {
    try {
      long uid =
          Integer.toUnsignedLong((int) Files.getAttribute(Path.of("/proc/self"), "unix:uid"));
      return TcpSocket.read(TcpSocket.TABLES).stream()
          .filter(
              socket -> socket.listens() && note.nearest().endsWith(":" + socket.local().getPort()))
          .map(TcpSocket::uid)
          .distinct()
          .toList()
          .equals(List.of(uid));
    } catch (IOException e) {
      return false;
    }
  }

  /**
   * In a job, switches to the host's key directory if the caller's own is of no use here. The job
   * has its submitter's variables, but the host's node may belong to another account.
   *
   * @param hasAddress whether the caller has named a node, and so needs only a token
   */
  void fallBackToHost(boolean hasAddress) {
    List<Path> candidates = EnclosingJob.keyDirectoryCandidates(caller);
    if (isFromOption
        || candidates.isEmpty()
        || (isExplicit || hasAddress
            ? Files.isDirectory(directory.path())
            : !reachableNodes().isEmpty())) {
      return;
    }
    candidates.stream()
        .map(KeyDirectory::new)
        .filter(keys -> !notesOfThisBoot(keys).isEmpty())
        .findFirst()
        .ifPresent(keys -> directory = keys);
  }

  private static List<RunNote> notesOfThisBoot(KeyDirectory keys) {
    List<RunNote> notes = new ArrayList<>();
    if (!Files.isDirectory(keys.run())) {
      return notes;
    }
    try (DirectoryStream<Path> files = Files.newDirectoryStream(keys.run(), "*.json")) {
      String currentBootId = bootId();
      for (Path file : files) {
        RunNote note = readRunNote(file);
        if (note != null && currentBootId.equals(note.bootId())) {
          notes.add(note);
        }
      }
    } catch (IOException e) {
      return List.of();
    }
    notes.sort(Comparator.comparing(RunNote::name));
    return notes;
  }

  private static RunNote readRunNote(Path file) {
    try {
      return parseRunNote(Files.readString(file));
    } catch (IOException e) {
      return null;
    }
  }

  /** Parses the run file of a node. Returns null if it is invalid. */
  public static RunNote parseRunNote(String json) {
    try {
      JsonValue note = JsonText.parse(json);
      return new RunNote(
          note.text("name", ""),
          (long) note.number("pid"),
          (long) note.number("started_at_millis"),
          note.text("boot_id", ""),
          note.text("url", ""),
          note.text("here"),
          (long) note.number("start_ticks"));
    } catch (IllegalArgumentException e) {
      return null;
    }
  }

  /** Returns the kernel's id for the current boot. */
  public static String bootId() throws IOException {
    return Files.readString(Path.of(BOOT_ID_FILE)).strip();
  }

  /**
   * True if the certificate matches the pinned digest or, without one, any currently accepted key.
   * Rereads the keys because they may have been rotated.
   */
  private boolean isAccepted(X509Certificate peerCertificate, String pinnedDigest)
      throws CertificateException {
    byte[] certificate = peerCertificate.getEncoded();
    if (pinnedDigest != null) {
      return pinnedDigest.equals(Sha256.hex(certificate));
    }
    try {
      return directory.accepted().stream()
          .anyMatch(key -> Arrays.equals(certificate, key.certificate()));
    } catch (IOException e) {
      throw new CertificateException(e.getMessage(), e);
    }
  }

  /** Returns the certificate digest in a personal token, or null for any other token. */
  static String certificateDigest(String token) {
    String[] parts = token == null ? new String[0] : token.split("\\.");
    if (parts.length != PERSONAL_TOKEN_PARTS) {
      return null;
    }
    try {
      byte[] content = Base64.getUrlDecoder().decode(parts[1]);
      return JsonText.parse(new String(content, StandardCharsets.UTF_8)).text("certificate");
    } catch (IllegalArgumentException e) {
      return null;
    }
  }

  /** Returns a socket factory that trusts only this cluster's certificate. */
  SSLSocketFactory tlsSocketFactory() {
    String pinnedDigest = certificateDigest(token());
    if (pinnedDigest == null) {
      material(); // fails with a clear message if the key is unusable
    }
    X509TrustManager trustManager =
        new X509TrustManager() {
          @Override
          public void checkClientTrusted(X509Certificate[] chain, String authType)
              throws CertificateException {
            throw new CertificateException("client certificates are not accepted");
          }

          @Override
          public void checkServerTrusted(X509Certificate[] chain, String authType)
              throws CertificateException {
            if (!isAccepted(chain[0], pinnedDigest)) {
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
      context.init(null, new TrustManager[] {trustManager}, new SecureRandom());
      return context.getSocketFactory();
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("this JDK has no TLS", e);
    }
  }
}
