<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>dev.mosey</groupId>
    <artifactId>mosey</artifactId>
    <version>0.5.0</version>
    <relativePath>../../pom.xml</relativePath>
  </parent>
  <artifactId>mosey-sim</artifactId>
  <name>Mosey simulator</name>
  <description>The model checker and the simulator, which run the decision logic.</description>

  <properties>
    <!-- These tests are CPU-bound, so they benefit from the C2 compiler. -->
    <test.compiler>${test.second.compiler}</test.compiler>
  </properties>

  <dependencies>
    <dependency><groupId>dev.mosey</groupId><artifactId>mosey-policy</artifactId></dependency>
    <!-- For its Deadline, which ends the simulations when .ci/run has no time left. -->
    <dependency><groupId>dev.mosey</groupId><artifactId>mosey-testkit</artifactId><scope>test</scope></dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-surefire-plugin</artifactId>
        <configuration>
          <!-- These tests do not depend on timing, so they run at low priority while the node's tests wait. -->
          <jvm>${mosey.root}/.ci/nice/bin/java</jvm>
          <properties>
            <configurationParameters>
              ${test.parameters}
              junit.jupiter.execution.timeout.default = 10 m
            </configurationParameters>
          </properties>
        </configuration>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-enforcer-plugin</artifactId>
        <executions>
          <execution>
            <id>layers</id>
            <phase>process-test-classes</phase>
            <goals><goal>enforce</goal></goals>
            <configuration>
              <rules>
                <bannedDependencies>
                  <message>The simulator runs the pure classes, without Pekko.</message>
                  <excludes>
                    <exclude>dev.mosey</exclude>
                    <exclude>org.apache.pekko</exclude>
                    <exclude>org.rocksdb</exclude>
                  </excludes>
                  <includes>
                    <include>dev.mosey:mosey-protocol</include>
                    <include>dev.mosey:mosey-policy</include>
                    <include>dev.mosey:mosey-testkit:*:jar:test</include>
                  </includes>
                </bannedDependencies>
              </rules>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
