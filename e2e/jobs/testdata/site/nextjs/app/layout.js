import Image from "next/image";
import logo from "./logo.png";
import "./site.css";

export const metadata = { icons: "data:," };

export default function Layout({ children }) {
  return <html lang="en"><body><Image src={logo} alt="Shop" />{children}</body></html>;
}
