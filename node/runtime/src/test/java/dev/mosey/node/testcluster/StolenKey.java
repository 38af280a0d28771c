package dev.mosey.node.testcluster;

import dev.mosey.protocol.key.KeyMaterial;
import java.io.IOException;
import java.net.SocketTimeoutException;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.X509Certificate;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManager;
import javax.net.ssl.X509TrustManager;

/** Simulates a TLS client that presents a leaked cluster key and trusts any peer. */
public final class StolenKey {
  private static final int READ_TIMEOUT_MILLIS = 2_000;

  private StolenKey() {}

  /** Returns a TLS context that presents the key and tries to resume earlier sessions. */
  public static SSLContext context(KeyMaterial key) {
    try {
      KeyStore store = KeyStore.getInstance("PKCS12");
      store.load(null, null);
      store.setKeyEntry("k", key.signer(), new char[0], new Certificate[] {key.x509()});
      KeyManagerFactory keyManagers = KeyManagerFactory.getInstance("PKIX");
      keyManagers.init(store, new char[0]);
      SSLContext context = SSLContext.getInstance("TLS");
      context.init(keyManagers.getKeyManagers(), new TrustManager[] {new TrustAllManager()}, null);
      return context;
    } catch (GeneralSecurityException | IOException e) {
      throw new AssertionError(e);
    }
  }

  /** True if the node keeps a connection with this context open on its cluster port. */
  public static boolean isAccepted(SSLContext context, TestNode node) {
    String[] address = node.address().split(":");
    try (SSLSocket socket =
        (SSLSocket)
            context.getSocketFactory().createSocket(address[0], Integer.parseInt(address[1]))) {
      socket.startHandshake();
      socket.setSoTimeout(READ_TIMEOUT_MILLIS);
      return socket.getInputStream().read() >= 0;
    } catch (SocketTimeoutException stillOpen) {
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  private static final class TrustAllManager implements X509TrustManager {
    @Override
    public void checkClientTrusted(X509Certificate[] chain, String authType) {}

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String authType) {}

    @Override
    public X509Certificate[] getAcceptedIssuers() {
      return new X509Certificate[0];
    }
  }
}
