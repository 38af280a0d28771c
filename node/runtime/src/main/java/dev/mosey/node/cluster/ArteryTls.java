package dev.mosey.node.cluster;

import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLSession;
import org.apache.pekko.remote.artery.tcp.SSLEngineProvider;
import scala.Option;

/** Secures Pekko remoting with mutual TLS, using the cluster key. */
final class ArteryTls implements SSLEngineProvider {
  private final ClusterKey key;

  ArteryTls(ClusterKey key) {
    this.key = key;
  }

  @Override
  public SSLEngine createServerSSLEngine(String hostname, int port) {
    SSLEngine engine = key.sslContext().createSSLEngine(hostname, port);
    engine.setUseClientMode(false);
    engine.setSSLParameters(ClusterKey.configureServer(engine.getSSLParameters()));
    return engine;
  }

  @Override
  public SSLEngine createClientSSLEngine(String hostname, int port) {
    SSLEngine engine = key.sslContext().createSSLEngine(hostname, port);
    engine.setUseClientMode(true);
    return engine;
  }

  @Override
  public Option<Throwable> verifyClientSession(String hostname, SSLSession session) {
    return Option.empty();
  }

  @Override
  public Option<Throwable> verifyServerSession(String hostname, SSLSession session) {
    return Option.empty();
  }
}
