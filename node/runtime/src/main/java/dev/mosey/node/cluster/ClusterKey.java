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
 * The cluster's key at work: mutual TLS in which both sides show the one certificate of the
 * cluster, so that to have the key is to belong to it. There is no authority and no host name to
 * check: a certificate is right when it is this very one; or, while the key is being changed, the
 * other one of its {@link KeyRing}. Safe for use by several threads.
 */
public final class ClusterKey {
  private static final Logger LOG = LoggerFactory.getLogger(ClusterKey.class);
  private static final int TOKEN_BYTES = 24;
  private static final String ALIAS = "cluster";
  private static final Duration VALID = Duration.ofDays(36500);

  private final KeyDirectory directory;
  private volatile Held held;
  private volatile Consumer<String> strangers = address -> {};

  /**
   * What this node goes by now. The context belongs to it: a session that was begun with a key
   * which is accepted no more can't be resumed with another context.
   */
  private record Held(KeyRing<KeyMaterial> ring, SSLContext context) {}

  private ClusterKey(KeyDirectory directory, KeyRing<KeyMaterial> ring) {
    this.directory = directory;
    this.held = new Held(ring, context(ring));
  }

  /**
   * The key in this directory; the first node that a user starts makes it.
   *
   * @throws IOException with a sentence for the user
   */
  public static ClusterKey open(KeyDirectory directory) throws IOException {
    return open(directory, () -> {});
  }

  /**
   * The same.
   *
   * @param beforeMaking is run before a key is made, and not where there is one
   */
  public static ClusterKey open(KeyDirectory directory, Runnable beforeMaking) throws IOException {
    KeyMaterial shown =
        directory.readOrMake(
            () -> {
              beforeMaking.run();
              return make(Instant.EPOCH);
            });
    return new ClusterKey(directory, new KeyRing<>(shown, new TreeSet<>(directory.accepted())));
  }

  /** What HTTP requests carry. */
  public String token() {
    return held.ring().shown().token();
  }

  /**
   * Whether this is what HTTP requests carry; takes a time that does not depend on what differs.
   */
  public boolean isToken(String candidate) {
    byte[] bytes = candidate.getBytes(StandardCharsets.UTF_8);
    boolean ours = false;
    for (KeyMaterial key : held.ring().accepted()) {
      ours |= MessageDigest.isEqual(bytes, key.token().getBytes(StandardCharsets.UTF_8));
    }
    return ours;
  }

  /** Makes a token of somebody's own, which all nodes accept until then, or another key. */
  public String personalToken(String user, boolean administrator, Instant until) {
    KeyMaterial key = held.ring().shown();
    return new PersonalToken(user, administrator, until.getEpochSecond(), key.certificateDigest())
        .signed(PersonalToken.signingKey(key.privateKey()));
  }

  /** Who has this token of their own; empty when it is none, or has ended by now. */
  public Optional<PersonalToken> personOf(String token, Instant now) {
    return held.ring().accepted().stream()
        .map(KeyMaterial::privateKey)
        .map(PersonalToken::signingKey)
        .flatMap(key -> PersonalToken.read(token, key, now.getEpochSecond()).stream())
        .findFirst();
  }

  /** By which people compare keys. */
  public String fingerprint() {
    return held.ring().shown().fingerprint();
  }

  /** The ids of the keys that are accepted. */
  public List<String> accepted() {
    return held.ring().accepted().stream().map(KeyMaterial::id).toList();
  }

  /** The accepted key with this id. */
  public Optional<KeyMaterial> find(String id) {
    return held.ring().accepted().stream().filter(key -> key.id().equals(id)).findFirst();
  }

  /**
   * Makes a key to take the place of this one; nobody goes by it yet. Blocks.
   *
   * @throws IOException with a sentence for the user
   */
  public KeyMaterial makeNext() throws IOException {
    return make(held.ring().shown().x509().getNotBefore().toInstant());
  }

  /**
   * Takes a step with a new key, in the directory first: whoever starts there or asks from there
   * goes by it as well. Blocks.
   *
   * @throws IllegalStateException as {@link KeyRing#after} has it
   * @throws IOException when the directory can't be written; then nothing has changed
   */
  public synchronized void take(KeyRing.Step step, KeyMaterial key) throws IOException {
    KeyRing<KeyMaterial> next = held.ring().after(step, key);
    if (!next.equals(held.ring())) {
      directory.write(next.shown(), next.accepted());
      held = new Held(next, context(next));
      LOG.info("event=key-changes step={} fingerprint={}", step, key.fingerprint());
    }
  }

  /** Told HOST:PORT of a node that was called and has another key. Replaces who was told before. */
  public void onStranger(Consumer<String> listener) {
    strangers = listener;
  }

  /**
   * For connections between nodes. Servers must want the client's certificate: {@code
   * setNeedClientAuth(true)}; clients refuse servers with another certificate by themselves. Host
   * names are not checked. To be asked for again for each connection: the key may be changed.
   */
  public SSLContext sslContext() {
    return held.context();
  }

  private SSLContext context(KeyRing<KeyMaterial> ring) {
    try {
      SSLContext context = SSLContext.getInstance("TLSv1.3");
      context.init(
          new KeyManager[] {new OneKey(ring.shown().x509(), ring.shown().signer())},
          new TrustManager[] {new Certificates(List.copyOf(ring.accepted()))},
          new SecureRandom());
      return context;
    } catch (GeneralSecurityException missing) {
      throw new IllegalStateException("this JDK has no TLS 1.3", missing);
    }
  }

  /**
   * What a server between nodes asks of its clients: the certificate, and the cipher that is the
   * quickest here. AES-GCM is that with the processor's own instructions, which native code uses (2
   * to 5 GB/s seen); with what the simple compiler makes of the JDK's own, as in the daemon,
   * ChaCha20-Poly1305 is (150 against 27 MB/s).
   *
   * @param usual of the engine or socket; changed
   */
  public static SSLParameters serving(SSLParameters usual) {
    List<String> suites = new ArrayList<>(List.of(usual.getCipherSuites()));
    String quickest = isAesNative() ? "AES_128_GCM" : "CHACHA20";
    suites.sort(Comparator.comparing(suite -> !suite.contains(quickest)));
    usual.setCipherSuites(suites.toArray(String[]::new));
    usual.setUseCipherSuitesOrder(true);
    usual.setNeedClientAuth(true);
    return usual;
  }

  private static boolean isAesNative() {
    try {
      return !Cipher.getInstance("AES/GCM/NoPadding").getProvider().getName().equals("SunJCE");
    } catch (GeneralSecurityException missing) {
      return false;
    }
  }

  /**
   * Makes a key.
   *
   * @param after it is valid from a later second on, so that it counts as the later key
   */
  private static KeyMaterial make(Instant after) throws IOException {
    Instant now = Instant.now();
    Instant from = now.isAfter(after.plusSeconds(1)) ? now : after.plusSeconds(1);
    try {
      KeyPairGenerator generator = KeyPairGenerator.getInstance("EC");
      generator.initialize(new ECGenParameterSpec("secp256r1"));
      KeyPair pair = generator.generateKeyPair();
      return new KeyMaterial(
          pair.getPrivate().getEncoded(),
          SelfSignedCertificate.certificate(pair, "mosey", from, from.plus(VALID)),
          randomText());
    } catch (GeneralSecurityException missing) {
      throw new IOException("cannot create the cluster key: " + missing, missing);
    }
  }

  private static String randomText() {
    byte[] bytes = new byte[TOKEN_BYTES];
    new SecureRandom().nextBytes(bytes);
    return Base64.getUrlEncoder().withoutPadding().encodeToString(bytes);
  }

  /** Trusts these certificates. */
  private final class Certificates extends X509ExtendedTrustManager {
    private final List<KeyMaterial> accepted;

    Certificates(List<KeyMaterial> accepted) {
      this.accepted = accepted;
    }

    private void check(X509Certificate[] chain, String peer) throws CertificateException {
      byte[] shown = chain == null || chain.length == 0 ? new byte[0] : chain[0].getEncoded();
      if (accepted.stream().noneMatch(key -> MessageDigest.isEqual(shown, key.certificate()))) {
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
      } catch (CertificateException foreign) {
        strangers.accept(peer);
        throw foreign;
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
      return accepted.stream().map(KeyMaterial::x509).toArray(X509Certificate[]::new);
    }
  }

  /** Shows the one certificate, whatever is asked for. */
  private static final class OneKey extends X509ExtendedKeyManager {
    private final X509Certificate certificate;
    private final PrivateKey signer;

    OneKey(X509Certificate certificate, PrivateKey signer) {
      this.certificate = certificate;
      this.signer = signer;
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
      return signer;
    }
  }
}
