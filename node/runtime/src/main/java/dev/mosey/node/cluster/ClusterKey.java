package dev.mosey.node.cluster;

import dev.mosey.policy.key.KeyRing;
import dev.mosey.protocol.key.KeyDirectory;
import dev.mosey.protocol.key.KeyMaterial;
import java.io.IOException;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.MessageDigest;
import java.security.Principal;
import java.security.PrivateKey;
import java.security.SecureRandom;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.security.spec.ECGenParameterSpec;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.TreeSet;
import java.util.function.Consumer;
import javax.crypto.Cipher;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.TrustManager;
import javax.net.ssl.X509ExtendedKeyManager;
import javax.net.ssl.X509ExtendedTrustManager;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Provides mutual TLS and API tokens based on the cluster key. All nodes present the same
 * certificate, so holding the key proves membership. There is no certificate authority and no host
 * name verification: a peer must present exactly this certificate or, during key rotation, another
 * one in the {@link KeyRing}. Thread-safe.
 */
public final class ClusterKey {
  private static final Logger LOG = LoggerFactory.getLogger(ClusterKey.class);
  private static final int TOKEN_BYTES = 24;
  private static final String ALIAS = "cluster";
  private static final Duration VALIDITY = Duration.ofDays(36500);

  private final KeyDirectory directory;
  private volatile State state;
  private volatile Consumer<String> keyMismatchListener = address -> {};

  /**
   * The current keys and their TLS context. Replacing both together prevents a session that was
   * established with a retired key from being resumed.
   */
  private record State(KeyRing<KeyMaterial> ring, SSLContext context) {}

  private ClusterKey(KeyDirectory directory, KeyRing<KeyMaterial> ring) {
    this.directory = directory;
    this.state = new State(ring, createContext(ring));
  }

  /**
   * Loads the key from the directory, generating it on first use.
   *
   * @throws IOException with a user-facing message
   */
  public static ClusterKey open(KeyDirectory directory) throws IOException {
    return open(directory, () -> {});
  }

  /**
   * Loads the key from the directory, generating it on first use.
   *
   * @param beforeGenerate runs only if a key must be generated, just before that
   */
  public static ClusterKey open(KeyDirectory directory, Runnable beforeGenerate)
      throws IOException {
    KeyMaterial activeKey =
        directory.readOrMake(() -> {
          beforeGenerate.run();
          return generate(Instant.EPOCH);
        });
    return new ClusterKey(directory, new KeyRing<>(activeKey, new TreeSet<>(directory.accepted())));
  }

  /** Returns the cluster's bearer token for HTTP requests. */
  public String token() {
    return state.ring().presentedKey().token();
  }

  /**
   * True if the candidate is the bearer token of an accepted key. The comparison takes constant
   * time.
   */
  public boolean isToken(String candidate) {
    byte[] bytes = candidate.getBytes(StandardCharsets.UTF_8);
    boolean matches = false;
    for (KeyMaterial key : state.ring().acceptedKeys()) {
      matches |= MessageDigest.isEqual(bytes, key.token().getBytes(StandardCharsets.UTF_8));
    }
    return matches;
  }

  /** Issues a personal token, which all nodes accept until it expires or the key is rotated. */
  public String issuePersonalToken(String user, boolean administrator, Instant expiry) {
    KeyMaterial key = state.ring().presentedKey();
    return new PersonalToken(user, administrator, expiry.getEpochSecond(), key.certificateDigest())
        .sign(PersonalToken.signingKey(key.privateKey()));
  }

  /** Verifies and decodes a personal token. Returns empty if it is invalid or has expired. */
  public Optional<PersonalToken> verifyPersonalToken(String token, Instant now) {
    return state.ring().acceptedKeys().stream()
        .map(KeyMaterial::privateKey)
        .map(PersonalToken::signingKey)
        .flatMap(key -> PersonalToken.verify(token, key, now.getEpochSecond()).stream())
        .findFirst();
  }

  /** Returns the active key's fingerprint, with which users compare keys. */
  public String fingerprint() {
    return state.ring().presentedKey().fingerprint();
  }

  public List<String> acceptedKeyIds() {
    return state.ring().acceptedKeys().stream().map(KeyMaterial::id).toList();
  }

  /** Returns the accepted key with this id. */
  public Optional<KeyMaterial> find(String id) {
    return state.ring().acceptedKeys().stream().filter(key -> key.id().equals(id)).findFirst();
  }

  /**
   * Generates the next key for a rotation, without activating it. Blocks.
   *
   * @throws IOException with a user-facing message
   */
  public KeyMaterial generateNext() throws IOException {
    return generate(state.ring().presentedKey().x509().getNotBefore().toInstant());
  }

  /**
   * Applies one step of a key rotation. Writes the key directory first, so that daemons and tools
   * that read it use the same keys. Blocks.
   *
   * @throws IllegalStateException if {@link KeyRing#apply} rejects the step
   * @throws IOException if the directory cannot be written, in which case nothing has changed
   */
  public synchronized void applyRotationStep(KeyRing.Step step, KeyMaterial key)
      throws IOException {
    KeyRing<KeyMaterial> nextRing = state.ring().apply(step, key);
    if (!nextRing.equals(state.ring())) {
      directory.write(nextRing.presentedKey(), nextRing.acceptedKeys());
      state = new State(nextRing, createContext(nextRing));
      LOG.info("event=key-changes step={} fingerprint={}", step, key.fingerprint());
    }
  }

  /** Sets the listener that receives the HOST:PORT of a contacted node that has a different key. */
  public void onKeyMismatch(Consumer<String> listener) {
    keyMismatchListener = listener;
  }

  /**
   * Returns the TLS context for connections between nodes. Call this for every connection, because
   * the key may be rotated. Servers must call {@code setNeedClientAuth(true)}; clients reject a
   * different certificate automatically. Host names are not verified.
   */
  public SSLContext sslContext() {
    return state.context();
  }

  private SSLContext createContext(KeyRing<KeyMaterial> ring) {
    try {
      SSLContext context = SSLContext.getInstance("TLSv1.3");
      context.init(
          new KeyManager[] {
            new SingleKeyManager(ring.presentedKey().x509(), ring.presentedKey().signer())
          },
          new TrustManager[] {new PinnedTrustManager(List.copyOf(ring.acceptedKeys()))},
          new SecureRandom());
      return context;
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("this JDK has no TLS 1.3", e);
    }
  }

  /**
   * Configures a server to require a client certificate and to prefer the fastest cipher. That is
   * AES-GCM if a native provider uses the CPU's AES instructions (2 to 5 GB/s measured). With the
   * JDK's provider and the daemon's C1 compiler, it is ChaCha20-Poly1305 (150 versus 27 MB/s).
   *
   * @param parameters the parameters of the engine or socket, which are modified in place
   */
  public static SSLParameters configureServer(SSLParameters parameters) {
    List<String> suites = new ArrayList<>(List.of(parameters.getCipherSuites()));
    String fastestCipher = isAesNative() ? "AES_128_GCM" : "CHACHA20";
    suites.sort(Comparator.comparing(suite -> !suite.contains(fastestCipher)));
    parameters.setCipherSuites(suites.toArray(String[]::new));
    parameters.setUseCipherSuitesOrder(true);
    parameters.setNeedClientAuth(true);
    return parameters;
  }

  private static boolean isAesNative() {
    try {
      return !Cipher.getInstance("AES/GCM/NoPadding").getProvider().getName().equals("SunJCE");
    } catch (GeneralSecurityException e) {
      return false;
    }
  }

  /**
   * Generates a key.
   *
   * @param previousNotBefore the start of the previous key's validity. The new key starts at least
   *     a second later, so that it sorts as newer
   */
  private static KeyMaterial generate(Instant previousNotBefore) throws IOException {
    Instant now = Instant.now();
    Instant notBefore =
        now.isAfter(previousNotBefore.plusSeconds(1)) ? now : previousNotBefore.plusSeconds(1);
    try {
      KeyPairGenerator generator = KeyPairGenerator.getInstance("EC");
      generator.initialize(new ECGenParameterSpec("secp256r1"));
      KeyPair pair = generator.generateKeyPair();
      return new KeyMaterial(
          pair.getPrivate().getEncoded(),
          SelfSignedCertificate.create(pair, "mosey", notBefore, notBefore.plus(VALIDITY)),
          randomToken());
    } catch (GeneralSecurityException e) {
      throw new IOException("cannot create the cluster key: " + e, e);
    }
  }

  private static String randomToken() {
    byte[] bytes = new byte[TOKEN_BYTES];
    new SecureRandom().nextBytes(bytes);
    return Base64.getUrlEncoder().withoutPadding().encodeToString(bytes);
  }

  /** Trusts only the certificates of the accepted keys. */
  private final class PinnedTrustManager extends X509ExtendedTrustManager {
    private final List<KeyMaterial> acceptedKeys;

    PinnedTrustManager(List<KeyMaterial> acceptedKeys) {
      this.acceptedKeys = acceptedKeys;
    }

    private void check(X509Certificate[] chain, String peer) throws CertificateException {
      byte[] peerCertificate =
          chain == null || chain.length == 0 ? new byte[0] : chain[0].getEncoded();
      if (acceptedKeys.stream()
          .noneMatch(key -> MessageDigest.isEqual(peerCertificate, key.certificate()))) {
        throw new CertificateException(peer + " has another cluster's key");
      }
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String type, SSLEngine engine)
        throws CertificateException {
      check(chain, "the connecting node");
    }

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String type, SSLEngine engine)
        throws CertificateException {
      String peer = engine.getPeerHost() + ":" + engine.getPeerPort();
      try {
        check(chain, peer);
      } catch (CertificateException e) {
        keyMismatchListener.accept(peer);
        throw e;
      }
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String type, Socket socket)
        throws CertificateException {
      check(chain, "a client");
    }

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String type, Socket socket)
        throws CertificateException {
      check(chain, String.valueOf(socket.getRemoteSocketAddress()));
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String type)
        throws CertificateException {
      check(chain, "a client");
    }

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String type)
        throws CertificateException {
      check(chain, "a server");
    }

    @Override
    public X509Certificate[] getAcceptedIssuers() {
      return acceptedKeys.stream().map(KeyMaterial::x509).toArray(X509Certificate[]::new);
    }
  }

  /** Always presents the cluster's certificate. */
  private static final class SingleKeyManager extends X509ExtendedKeyManager {
    private final X509Certificate certificate;
    private final PrivateKey privateKey;

    SingleKeyManager(X509Certificate certificate, PrivateKey privateKey) {
      this.certificate = certificate;
      this.privateKey = privateKey;
    }

    @Override
    public String[] getClientAliases(String type, Principal[] issuers) {
      return new String[] {ALIAS};
    }

    @Override
    public String[] getServerAliases(String type, Principal[] issuers) {
      return new String[] {ALIAS};
    }

    @Override
    public String chooseClientAlias(String[] types, Principal[] issuers, Socket socket) {
      return ALIAS;
    }

    @Override
    public String chooseServerAlias(String type, Principal[] issuers, Socket socket) {
      return type.equals("EC") ? ALIAS : null;
    }

    @Override
    public String chooseEngineClientAlias(String[] types, Principal[] issuers, SSLEngine engine) {
      return ALIAS;
    }

    @Override
    public String chooseEngineServerAlias(String type, Principal[] issuers, SSLEngine engine) {
      return type.equals("EC") ? ALIAS : null;
    }

    @Override
    public X509Certificate[] getCertificateChain(String alias) {
      return new X509Certificate[] {certificate};
    }

    @Override
    public PrivateKey getPrivateKey(String alias) {
      return privateKey;
    }
  }
}
